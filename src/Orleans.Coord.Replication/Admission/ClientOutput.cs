using System.Runtime.InteropServices;
using Orleans.Coord.Jute;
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

    private readonly long _maxTurnBytes =
        core.Options.Memory.Fit(CoordLimits.MaxTurnOutputBytes, least: 2L * core.Options.MaxReplyBytes);

    private readonly long _maxUnfinishedBytes =
        core.Options.Memory.Fit(CoordLimits.MaxUnfinishedReplies, least: 2) * core.Options.MaxReplyBytes;

    // The frames of an entry's shared events, and where each begins.
    private readonly JuteWriter _frames = new();
    private readonly List<int> _starts = [];

    // What each session got after the turn had reached half of its limit.
    private readonly Dictionary<long, long> _excess = new(IdComparer.Instance);
    private long _turnBytes;
    private bool _hasAskedForPause;

    /// <summary>What one client may be sent in one turn: any single reply, and a little more.</summary>
    public int MaxOutputBytes => core.Options.MaxReplyBytes + core.Options.OutputSlackBytes;

    /// <summary>Whether unfinished replies take more than a quarter of their limit.</summary>
    public bool HasMuchUnfinished => table.UnfinishedBytes > _maxUnfinishedBytes / 4;

    /// <summary>Slows down writes that have many events at other members.</summary>
    public WriteCredits Credits { get; } = new(core, table, links);

    /// <summary>What the last <see cref="SendEvents"/> has cost, in events.</summary>
    public long EntryEvents { get; private set; }

    /// <summary>A turn begins.</summary>
    public void BeginTurn()
    {
        _turnBytes = 0;
        _excess.Clear();
        _hasAskedForPause = false;
        LimitDeparted();
        _late.RestartIfFollowing(table.Count, core.Machine.LastApplied, core.Raft.Log.Commit.Value);
    }

    /// <summary>Sends the events of the newest entry, or of an operation on watches.</summary>
    /// <param name="zxid">The write that fired the watches, or <see cref="WireFrames.NoZxid"/>.</param>
    public void SendEvents(long zxid)
    {
        EntryEvents = 0;
        ReadOnlySpan<WatchEvent> single = CollectionsMarshal.AsSpan(core.Result.Events);
        if (core.Options.ApplyMeter is { } meter)
        {
            Count(single, meter);
        }

        Send(core.Result.Ranges.Count == 0 ? single : single[SendRanges(single, zxid)..], zxid);
        foreach ((long id, int events) in core.Result.Judged)
        {
            Charge(id, events);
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

    // Also sends the single events between the ranges, and returns their number.
    private int SendRanges(ReadOnlySpan<WatchEvent> single, long zxid)
    {
        const int KeepBytes = 1 << 20;
        _starts.Add(0);
        foreach ((WatchEventType type, byte[] path, int sessions) in core.Result.Shared)
        {
            WireFrames.Event(_frames, zxid, (int)type, path);
            _starts.Add(_frames.Length);
            core.Options.ApplyMeter?.Fired(type, sessions);
        }

        int sent = 0;
        foreach (EventRange range in core.Result.Ranges)
        {
            Send(single[sent..range.Position], zxid);
            sent = range.Position;
            // Up to twice its cost, because late writes wait for the sockets too.
            int events = range.Cost + Math.Min(range.Cost, range.End - range.First - 1);
            if (Charge(range.SessionId, events) is { } session)
            {
                ReadOnlySpan<byte> frames = _frames.Written[_starts[range.First].._starts[range.End]];
                session.Connection.Output.WriteRaw(frames);
                NoteEvents(session, frames.Length, zxid);
            }
        }

        _starts.Clear();
        _frames.Clear(KeepBytes);
        return sent;
    }

    private void Send(ReadOnlySpan<WatchEvent> events, long zxid)
    {
        foreach (WatchEvent e in events)
        {
            if (Charge(e.SessionId, WatchTable.CostOf(e.Path)) is { } session)
            {
                JuteWriter output = session.Connection.Output;
                int before = output.Length;
                WireFrames.Event(output, zxid, (int)e.Type, e.Path);
                NoteEvents(session, output.Length - before, zxid);
            }
        }
    }

    // Counts events for a session. Returns null if its connection is gone, or must go because of them.
    private ClientSession? Charge(long sessionId, int events)
    {
        EntryEvents += events;
        if (table.TryGet(sessionId, out ClientSession? session) && _late.IsTooMuch(session, events))
        {
            table.Close(session, LateReason, ClosingKind.Limit);
            return null;
        }

        return session;
    }

    private void NoteEvents(ClientSession session, int bytes, long zxid)
    {
        core.Counters.EventBytes += bytes;
        session.Connection.FlushAfterTurn();
        // Sharing replaces the output's writer, and the answer to an operation on watches still needs that.
        if (_turnBytes > _maxTurnBytes / 4 && _maxTurnBytes < CoordLimits.MaxTurnOutputBytes
            && zxid != WireFrames.NoZxid)
        {
            Share(session.Connection, bytes);
        }

        JudgeOutput(session, bytes - WireFrames.ReplyHeaderBytes);
    }

    // Watchers with the same events have equal output at each 16 KiB boundary. So the host can keep one copy for all.
    private void Share(IClientConnection connection, int addedBytes)
    {
        const int StepBytes = 16 << 10;
        int own = connection.Output.Length;
        if (own % StepBytes < addedBytes && own >= StepBytes && connection.TryShareOutput())
        {
            // The events still take time. So they count as on a silo with the full limit.
            _turnBytes -= own - (own * _maxTurnBytes / CoordLimits.MaxTurnOutputBytes);
        }
    }

    // All events of one change are next to each other and share their path.
    private static void Count(ReadOnlySpan<WatchEvent> events, IApplyMeter meter)
    {
        for (int first = 0, next; first < events.Length; first = next)
        {
            next = first + 1;
            while (next < events.Length && events[next].Path == events[first].Path
                && events[next].Type == events[first].Type)
            {
                next++;
            }

            meter.Fired(events[first].Type, next - first);
        }
    }

    /// <summary>
    /// A read that takes several turns goes on later, or is done. If all unfinished replies take too much memory, the
    /// connections with the largest product of bytes and time end.
    /// </summary>
    /// <param name="session">The session that reads.</param>
    /// <param name="bytes">What the read holds; 0 once it is done.</param>
    /// <returns>Whether the connection is still there.</returns>
    public bool KeepUnfinished(ClientSession session, int bytes)
    {
        table.UnfinishedBytes += bytes - session.Unfinished.Bytes;
        session.Unfinished.Bytes = bytes;
        session.Unfinished.Age = bytes == 0 ? default : session.Unfinished.Age.Start(core.Now.MonotonicMs);
        if (table.UnfinishedBytes <= _maxUnfinishedBytes)
        {
            return true;
        }

        ShedUnfinished();
        return session.State != SessionState.Dead;
    }

    // Size alone is not enough: hundreds of small replies that never end would push out every larger one.
    private void ShedUnfinished()
    {
        const int LeastMs = 100;
        var worst = new PriorityQueue<ClientSession, Int128>(table.Live
            .Where(static session => session.Unfinished.Bytes > 0)
            .Select(session => (session, -(Int128)session.Unfinished.Bytes * (LeastMs + HeldMs(session)))));
        while (table.UnfinishedBytes > _maxUnfinishedBytes && worst.TryDequeue(out ClientSession? session, out _))
        {
            table.Close(
                session,
                $"the unfinished replies of all clients take {table.UnfinishedBytes} bytes, and its own takes "
                + $"{session.Unfinished.Bytes} after {HeldMs(session)} ms",
                ClosingKind.Limit);
        }

        long HeldMs(ClientSession session) => session.Unfinished.Age.At(core.Now.MonotonicMs);
    }

    // A list whose client does not read gets no further slice, so this cannot wait for one.
    private void LimitDeparted()
    {
        long most = core.Options.MaxTreeBytes / CoordLimits.DepartedPart;
        for (int left = MostListsEnded;
            left > 0 && core.Machine.ShedDeparted(most, core.Now.MonotonicMs) is { } id
                && table.TryGet(id, out ClientSession? session);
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
        if (own > MaxOutputBytes || (_turnBytes > _maxTurnBytes / 2 && ExceedsShare(session, bytes)))
        {
            table.Close(session, $"it has {own} bytes of events and answers in one turn", ClosingKind.Limit);
        }
    }

    // The length of its output would blame the wrong client, because it includes replies to ordinary reads.
    private bool ExceedsShare(ClientSession session, int bytes)
    {
        ref long excess = ref CollectionsMarshal.GetValueRefOrAddDefault(_excess, session.Id, out _);
        excess += bytes + WireFrames.ReplyHeaderBytes;
        return _turnBytes > _maxTurnBytes && excess > _maxTurnBytes / 2 / Math.Max(1, table.Count);
    }
}
