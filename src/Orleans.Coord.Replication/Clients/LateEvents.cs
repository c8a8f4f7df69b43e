namespace Orleans.Coord.Replication;

/// <summary>
/// Counts the watch events that a member sends while it is behind the group. A client of another member can change a
/// znode faster than this member can tell thousands of its clients. Then everybody here waits longer and longer, unless
/// the sessions with the most events go.
/// </summary>
/// <param name="most">See <see cref="CoordLimits.MaxLateEvents"/>.</param>
internal sealed class LateEvents(int most)
{
    // If more than a 25th of the limit is still to come, the other members should pause.
    private const int PartToPause = 25;

    private long _row;
    private long _from;
    private long _events;
    private int _share;

    /// <summary>This member has applied all that it knows to be decided. The count starts again.</summary>
    /// <param name="sessions">The number of its clients.</param>
    /// <param name="applied">The newest entry.</param>
    public void Restart(int sessions, long applied)
    {
        _from = applied;
        _row++;
        _events = 0;
        _share = 1 + (most / Math.Max(1, sessions));
    }

    /// <summary>
    /// Whether so many events are still to come that this member's clients would wait long. Assumes that the next
    /// entries have as many as those since the count started.
    /// </summary>
    public bool IsFarBehind(long applied, long committed) =>
        _events * (committed - applied) > (long)most / PartToPause * (applied - _from);

    /// <summary>Counts events, or work that takes as long. Returns whether the session has had too many.</summary>
    public bool IsTooMuch(ClientSession session, int events)
    {
        int before = session.LateEvents.Row == _row ? session.LateEvents.Count : 0;
        session.LateEvents = (_row, before + events);
        _events += events;
        return _events > most && before + events > _share;
    }
}
