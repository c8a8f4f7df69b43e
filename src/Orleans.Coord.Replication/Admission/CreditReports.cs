using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Tells the other members what their <see cref="WriteCredits"/> need: which paths many of this member's clients watch,
/// and how far it has applied the log. Paths do not explain all work, so it also names sessions whose writes have had
/// many events. A member without such paths or sessions reports only when it is asked.
/// </summary>
internal sealed class CreditReports(ReplicaCore core, ClientTable table, PeerLinks links)
{
    private const int RepeatMs = 400;

    // A request expires, because a faulty member may name an index that the log never reaches.
    private const int RequestMs = 1000;

    // Crowds that grow are reported sooner. The pause is longer if there are many, because listing them takes time.
    private const int PauseMs = 10;
    private const int CrowdsPerMs = 100;

    // Sessions are reported once this part of a credit is waiting.
    private const int PartToBegin = 8;

    private readonly Dictionary<long, int> _expensive = new(IdComparer.Instance);
    private (long AtMs, int Count) _toldCrowds = (long.MinValue / 2, 0);
    private long _told;
    private (long Index, long EndMs) _asked = (0, long.MinValue);

    /// <summary>Whether a report waits for the end of a pause.</summary>
    public bool WantsTick => !core.IsAlone && core.Machine.Watches.Crowds.HasGrown;

    private long Asked => core.Now.MonotonicMs < _asked.EndMs ? _asked.Index : 0;

    /// <summary>A write was applied, and has cost this member so many events.</summary>
    public void Applied(in Command write, long events)
    {
        long credit = core.Options.CreditEvents;
        if (events * WriteCredits.ManyWrites >= credit
            && events * (core.Raft.Log.Commit.Value - core.Machine.LastApplied + 1) >= credit / PartToBegin
            && !core.IsAlone && !table.TryGet(write.SessionId, out _))
        {
            int before = _expensive.GetValueOrDefault(write.SessionId);
            _expensive[write.SessionId] = (int)Math.Clamp(events, before, credit);
        }
    }

    /// <summary>Takes an envelope of the kind <see cref="EnvelopeKind.CreditRequest"/>.</summary>
    public void TakeRequest(ReadOnlySpan<byte> body) =>
        _asked = (Math.Max(Asked, new JuteReader(body).ReadLong()), core.Now.MonotonicMs + RequestMs);

    /// <summary>Sends the reports that are due.</summary>
    public void EndTurn()
    {
        if (core.IsAlone)
        {
            return;
        }

        bool isNews = TrySendCrowds() || _expensive.Count > 0;
        if (isNews || _told < Math.Min(Asked, core.Machine.LastApplied))
        {
            _told = core.Machine.LastApplied;
            Envelope envelope = links.Begin(EnvelopeKind.Credit).WriteLong(_told);
            foreach ((long id, int events) in _expensive)
            {
                envelope.WriteLong(id).WriteInt(events);
            }

            links.SendToLinked();
            _expensive.Clear();
        }
    }

    private bool TrySendCrowds()
    {
        WatchCrowds crowds = core.Machine.Watches.Crowds;
        int pauseMs = crowds.HasGrown ? Math.Min(RepeatMs, PauseMs + (crowds.Count / CrowdsPerMs)) : RepeatMs;
        if ((crowds.Count + _toldCrowds.Count == 0 && !crowds.HasGrown)
            || core.Now.MonotonicMs - _toldCrowds.AtMs < pauseMs)
        {
            return false;
        }

        _toldCrowds = (core.Now.MonotonicMs, crowds.Count);
        core.Body.Clear();
        crowds.WriteTo(core.Body);
        links.Begin(EnvelopeKind.Crowds).Write(core.Body.Written);
        links.SendToLinked();
        return true;
    }
}
