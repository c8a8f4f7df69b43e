using System.Runtime.InteropServices;

namespace Orleans.Coord.Replication;

/// <summary>Sessions whose next request waits for room in the log, or for an earlier answer.</summary>
internal sealed class StalledSessions(ReadBudget budget, SessionWrites writes)
{
    private readonly List<ClientSession> _stalled = [];
    private readonly List<ClientSession> _resuming = [];
    private long _turn;

    /// <summary>Whether some of them have waited only because a turn was used up.</summary>
    public bool AnyReady { get; private set; }

    /// <summary>A session has to wait.</summary>
    public void Add(ClientSession session)
    {
        if (!session.Stalled)
        {
            session.Stalled = true;
            _stalled.Add(session);
        }
    }

    /// <summary>Lets them try again, as far as this turn allows. Those that still have to wait come back.</summary>
    public void Resume(long turn, Action<ClientSession> resume)
    {
        if (_stalled.Count == 0)
        {
            return;
        }

        // The lines may use up the time. Then the others get every other turn.
        if (!AnyReady || turn % 2 == 0)
        {
            foreach (WriteLine line in writes.Lines)
            {
                ResumeLine(line, resume);
            }
        }

        _resuming.AddRange(_stalled);
        _stalled.Clear();
        // One client can cause thousands of rounds in a turn, so they count as work. The first one does not. Otherwise
        // many waiting sessions would always ask for another turn.
        long cost = turn == _turn ? ReadBudget.CostOfRetry : 0;
        _turn = turn;
        // Starts with another session each time, because there may be room for only some of them. Sessions that the
        // last turn had no time for come first.
        int count = _resuming.Count;
        int first = AnyReady ? 0 : (int)(turn % count);
        int done = 0;
        for (; done < count && budget.HasTimeToResume; done++)
        {
            ClientSession session = _resuming[(first + done) % count];
            session.Stalled = false;
            resume(session);
            budget.Spend(cost);
        }

        AnyReady = done < count;
        if (AnyReady)
        {
            // The rest wraps around the end of the list.
            ReadOnlySpan<ClientSession> all = CollectionsMarshal.AsSpan(_resuming);
            _stalled.InsertRange(0, all[Math.Max(0, first + done - count)..first]);
            _stalled.InsertRange(0, all[Math.Min(first + done, count)..]);
        }

        _resuming.Clear();
    }

    // Only the first session in a line for writes may pass. So this asks them in the order of the line.
    private void ResumeLine(WriteLine line, Action<ClientSession> resume)
    {
        int count = _stalled.Count;
        for (ClientSession? last = null;
            line.FindNext() is { Stalled: true } next && next != last && budget.HasTimeToResume;
            last = next)
        {
            next.Stalled = false;
            resume(next);
            // It keeps its place in the list, and gets no second one.
            next.Stalled = true;
            _stalled.RemoveRange(count, _stalled.Count - count);
        }
    }
}
