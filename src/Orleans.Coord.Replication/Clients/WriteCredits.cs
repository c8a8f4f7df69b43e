using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Flow control for writes that many clients of another member watch. The writer's member cannot know what they cost.
/// So the watchers' member grants the writing session a credit: the position up to which it may write. Other sessions
/// need none. Credits only delay writes, so a lost or wrong one does no other harm.
/// </summary>
internal sealed class WriteCredits(ReplicaCore core, ClientTable table, PeerLinks links)
{
    // A member that is slow or gone must not stop a writer. So each write waits only briefly, and credits expire.
    private const int LongestWaitMs = 100;
    private const int LifeMs = 500;

    // If the budget allows so many of a session's writes, the session needs no credit.
    private const int ManyWrites = 256;

    // A session gets its first credit when this part of the budget is waiting.
    private const int PartToBegin = 8;
    private const int GrantBytes = sizeof(long) + sizeof(int) + sizeof(long);

    // Other members' sessions that get credits from this one, with the events of their recent writes.
    private readonly Dictionary<long, (long Events, long AtMs)> _paced = [];
    private readonly Dictionary<long, (int Generation, long Position)> _unsent = [];
    private long _sweptMs;

    /// <summary>Whether a session of this member has used up a credit, so that its next write must wait.</summary>
    public static bool MustWait(ClientSession session, long nowMs)
    {
        if (session.NextWrite.Credits is not { } credits || nowMs - session.NextWrite.PreviousMs >= LongestWaitMs)
        {
            return false;
        }

        foreach ((long position, long endMs) in credits.Values)
        {
            if (nowMs < endMs && session.LastPosition >= position)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>A write was applied, and has cost this member so many events.</summary>
    public void Applied(in Command write, long events)
    {
        long budget = core.Options.CreditEvents;
        if (!_paced.TryGetValue(write.SessionId, out (long Events, long AtMs) recent)
            && (events * ManyWrites < budget
                || events * (core.Raft.Log.Commit.Value - core.Machine.LastApplied + 1) < budget / PartToBegin
                || table.TryGet(write.SessionId, out _)))
        {
            return;
        }

        // The estimate falls slowly, because cheap and expensive writes may alternate.
        events = Math.Max(events, recent.Events * 7 / 8);
        if (events * ManyWrites < budget)
        {
            _paced.Remove(write.SessionId);
            _unsent[write.SessionId] = (write.Generation, long.MaxValue);
            return;
        }

        _paced[write.SessionId] = (events, core.Now.MonotonicMs);
        _unsent[write.SessionId] = (write.Generation, write.Position + Math.Max(1, budget / events / _paced.Count));
        if (recent.Events == 0)
        {
            // At once, because the session may write much more before this turn ends.
            Send();
            core.Peers?.Flush();
        }
    }

    /// <summary>Sends the turn's grants, and forgets sessions whose credits have expired.</summary>
    public void EndTurn()
    {
        Send();
        if (_paced.Count > 0 && core.Now.MonotonicMs - _sweptMs >= LifeMs)
        {
            _sweptMs = core.Now.MonotonicMs;
            foreach ((long id, (_, long atMs)) in _paced)
            {
                if (_sweptMs - atMs >= LifeMs)
                {
                    _paced.Remove(id);
                }
            }
        }
    }

    /// <summary>Takes another member's grants for the sessions of this one.</summary>
    public void Take(ReplicaId from, ReadOnlySpan<byte> body)
    {
        for (var reader = new JuteReader(body); reader.Rest.Length >= GrantBytes;)
        {
            (long id, int generation, long position) = (reader.ReadLong(), reader.ReadInt(), reader.ReadLong());
            if (table.TryGet(id, out ClientSession? session) && session.Generation == generation)
            {
                (session.NextWrite.Credits ??= [])[from] = (position, core.Now.MonotonicMs + LifeMs);
            }
        }
    }

    private void Send()
    {
        if (_unsent.Count > 0)
        {
            Envelope envelope = links.Begin(EnvelopeKind.Credit);
            foreach ((long id, (int generation, long position)) in _unsent)
            {
                envelope.WriteLong(id).WriteInt(generation).WriteLong(position);
            }

            links.SendToLinked();
            _unsent.Clear();
        }
    }
}
