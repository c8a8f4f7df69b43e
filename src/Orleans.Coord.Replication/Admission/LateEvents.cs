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
    private const int PartOfFew = 4;

    private long _row;
    private long _from;
    private (long End, long EventsBefore) _backlog;
    private long _events;
    private int _share;

    /// <summary>
    /// Starts the count again if this member has applied all that it knows to be decided. It also starts again if the
    /// member is still behind, but its last backlog had few events.
    /// </summary>
    /// <param name="sessions">The number of its clients.</param>
    /// <param name="applied">The newest entry.</param>
    /// <param name="committed">The newest decided entry.</param>
    public void RestartIfFollowing(int sessions, long applied, long committed)
    {
        if (applied < _backlog.End)
        {
            return;
        }

        if (applied < committed && _events - _backlog.EventsBefore > most / PartOfFew)
        {
            _backlog = (committed, _events);
            return;
        }

        (_from, _backlog) = (applied, (committed, 0));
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
