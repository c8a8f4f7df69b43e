using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// The consensus core's answers to questions about whether the leader still leads. Each answer goes to the part that
/// asked, once this member has applied everything that was committed at the time of the question.
/// </summary>
internal sealed class Confirmations(
    CurrentTree tree, Barriers barriers, Heartbeats heartbeats, Joining joining, RequestServer server, ServiceGate gate,
    Resending resending)
{
    private readonly List<(ulong Ticket, long Index)> _confirmed = [];

    /// <summary>The number of reads and syncs that wait for an answer.</summary>
    public int PendingBarriers => barriers.Count;

    /// <summary>A question is answered, or lost.</summary>
    public void Take(ReadState read)
    {
        if (read.Index is { } index)
        {
            _confirmed.Add((read.Context, index.Value));
        }
        else
        {
            resending.Lost();
        }
    }

    /// <summary>Entries were applied.</summary>
    public void PassApplied()
    {
        // There may be tens of thousands, so those that stay move once.
        int kept = 0;
        for (int i = 0; i < _confirmed.Count; i++)
        {
            (ulong ticket, long index) = _confirmed[i];
            if (index <= tree.Machine.LastApplied)
            {
                Pass(ticket);
            }
            else
            {
                _confirmed[kept++] = _confirmed[i];
            }
        }

        _confirmed.RemoveRange(kept, _confirmed.Count - kept);
    }

    private void Pass(ulong ticket)
    {
        if (joining.TryPass(ticket))
        {
            gate.Open();
        }
        else if (heartbeats.TryConfirmTouches(ticket))
        {
            return;
        }
        else if (barriers.Pass(ticket) is { } session)
        {
            server.Answered(session);
        }
        else
        {
            heartbeats.AnswerPings(ticket);
        }
    }
}
