using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// What entries send to clients: events and the answers to writes. This output cannot wait for a later turn. So there
/// is a limit on it for each client, and for all together, in one turn.
/// </summary>
internal sealed class ClientOutput(ReplicaCore core, ClientTable table, PeerLinks links)
{
    private const string OverrunReason =
        "one write triggered too many of its watches; it can set them again";

    private const string LateReason =
        "its watches had too many events while this member was behind the group; it can set them again";

    private const string DepartedReason =
        "it did not finish reading a list of children, and too many of them were deleted meanwhile; it can list again";

    private const int MostListsEnded = 64;

    private readonly LateEvents _late = new(core.Options.MaxLateEvents);
    private long _turnBytes;
    private bool _hasAskedForPause;

    /// <summary>What one client may be sent in one turn: any single reply, and a little more.</summary>
    public int MaxOutputBytes => core.Options.MaxReplyBytes + core.Options.OutputSlackBytes;

    /// <summary>A turn begins.</summary>
    public void BeginTurn()
    {
        _turnBytes = 0;
        _hasAskedForPause = false;
        LimitDeparted();
        if (core.Raft.Log.Commit.Value <= core.Machine.LastApplied)
        {
            _late.Restart(table.Count, core.Machine.LastApplied);
        }
    }

    /// <summary>Sends the events of the newest entry, or of an operation on watches.</summary>
    /// <param name="zxid">The write that fired the watches, or <see cref="WireFrames.NoZxid"/>.</param>
    public void SendEvents(long zxid)
    {
        if (core.Options.ApplyMeter is { } meter)
        {
            Count(core.Result.Events, meter);
        }

        foreach (WatchEvent e in core.Result.Events)
        {
            if (!table.TryGet(e.SessionId, out ClientSession? session))
            {
                continue;
            }

            if (_late.IsTooMuch(session, WatchTable.CostOf(e.Path)))
            {
                table.Close(session, LateReason, ClosingKind.Limit);
            }
            else
            {
                int before = session.Connection.Output.Length;
                WireFrames.Event(session.Connection.Output, zxid, (int)e.Type, e.Path);
                core.Counters.EventBytes += session.Connection.Output.Length - before;
                session.Connection.FlushAfterTurn();
                JudgeOutput(session, e.Path.Length);
            }
        }

        foreach ((long id, int events) in core.Result.Judged)
        {
            if (table.TryGet(id, out ClientSession? session) && _late.IsTooMuch(session, events))
            {
                table.Close(session, LateReason, ClosingKind.Limit);
            }
        }

        if (!_hasAskedForPause && _late.IsFarBehind(core.Machine.LastApplied, core.Raft.Log.Commit.Value))
        {
            // At once, because others may write much more before this turn ends.
            _hasAskedForPause = true;
            links.AskForPause();
            core.Peers?.Flush();
        }

        if (Plants.Built && core.Has(ReplicaFaults.CutAll) && core.Result.Overrun.Count > 0)
        {
            core.Result.Overrun.AddRange(table.Live.Select(static session => session.Id));
        }

        foreach (long id in core.Result.Overrun)
        {
            if (table.TryGet(id, out ClientSession? session))
            {
                table.Close(session, OverrunReason, ClosingKind.Limit);
            }
        }
    }

    // All events of one change are next to each other and share their path.
    private static void Count(List<WatchEvent> events, IApplyMeter meter)
    {
        for (int first = 0, next; first < events.Count; first = next)
        {
            next = first + 1;
            while (next < events.Count && events[next].Path == events[first].Path
                && events[next].Type == events[first].Type)
            {
                next++;
            }

            meter.Fired(events[first].Type, next - first);
        }
    }

    /// <summary>
    /// A read that takes several turns goes on later, or is done. If all unfinished replies take too much memory, the
    /// connection with the largest one ends.
    /// </summary>
    /// <param name="session">The session that reads.</param>
    /// <param name="bytes">What the read holds; 0 once it is done.</param>
    /// <returns>Whether the connection is still there.</returns>
    public bool KeepUnfinished(ClientSession session, int bytes)
    {
        table.UnfinishedBytes += bytes - session.UnfinishedBytes;
        session.UnfinishedBytes = bytes;
        long most = (long)CoordLimits.MaxUnfinishedReplies * core.Options.MaxReplyBytes;
        if (table.UnfinishedBytes <= most)
        {
            return true;
        }

        ClientSession largest = table.Live.MaxBy(static other => other.UnfinishedBytes)!;
        table.Close(
            largest,
            $"the unfinished replies of all clients take {table.UnfinishedBytes} bytes, and its own takes "
            + $"{largest.UnfinishedBytes}",
            ClosingKind.Limit);
        return session.State != SessionState.Dead;
    }

    // A list whose client does not read gets no further slice, so this cannot wait for one.
    private void LimitDeparted()
    {
        long most = core.Options.MaxTreeBytes / CoordLimits.DepartedPart;
        for (int left = MostListsEnded;
            left > 0 && core.Machine.ShedDeparted(most) is { } id && table.TryGet(id, out ClientSession? session);
            left--)
        {
            table.Close(session, DepartedReason, ClosingKind.Limit);
        }
    }

    /// <summary>Something was appended to a client's output. Too much ends its connection.</summary>
    public void JudgeOutput(ClientSession session, int bytes)
    {
        _turnBytes += bytes + WireFrames.ReplyHeaderBytes;
        int own = session.Connection.Output.Length;
        const long Most = CoordLimits.MaxTurnOutputBytes;
        if (own > MaxOutputBytes || (_turnBytes > Most && own > Most / Math.Max(1, table.Count)))
        {
            table.Close(session, $"it has {own} bytes of events and answers in one turn", ClosingKind.Limit);
        }
    }
}
