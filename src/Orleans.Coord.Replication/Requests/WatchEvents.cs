using System.Runtime.InteropServices;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Writes the events of an entry, or of an operation on watches, to the watchers' connections.</summary>
internal sealed class WatchEvents(
    ApplyResult result, ClientTable table, ReplyRoom replies, ReplicaCounters counters, ReplicaOptions options)
{
    private const string OverrunReason = "one write triggered too many of its watches; it can set them again";

    // The frames of an entry's shared events, and where each begins.
    private readonly JuteWriter _frames = new();
    private readonly List<int> _starts = [];

    /// <summary>Sends the events that the tree has just reported.</summary>
    /// <param name="zxid">The write that fired the watches, or <see cref="WireFrames.NoZxid"/>.</param>
    public void Send(long zxid)
    {
        ReadOnlySpan<WatchEvent> single = CollectionsMarshal.AsSpan(result.Events);
        if (options.ApplyMeter is { } meter)
        {
            Count(single, meter);
        }

        Send(result.Ranges.Count == 0 ? single : single[SendRanges(single, zxid)..], zxid);
        if (Plants.Built && options.Faults.HasFlag(ReplicaFaults.CutAll) && result.Overrun.Count > 0)
        {
            result.Overrun.AddRange(table.Live.Select(static session => session.Id));
        }

        foreach (long id in result.Overrun)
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
        foreach ((WatchEventType type, byte[] path, int sessions) in result.Shared)
        {
            WireFrames.Event(_frames, zxid, (int)type, path);
            _starts.Add(_frames.Length);
            options.ApplyMeter?.Fired(type, sessions);
        }

        int sent = 0;
        foreach (EventRange range in result.Ranges)
        {
            Send(single[sent..range.Position], zxid);
            sent = range.Position;
            if (table.TryGet(range.SessionId, out ClientSession? session))
            {
                ReadOnlySpan<byte> frames = _frames.Written[_starts[range.First].._starts[range.End]];
                session.Connection.Output.WriteRaw(frames);
                Wrote(session, frames.Length);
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
            if (table.TryGet(e.SessionId, out ClientSession? session))
            {
                JuteWriter output = session.Connection.Output;
                int before = output.Length;
                WireFrames.Event(output, zxid, (int)e.Type, e.Path);
                Wrote(session, output.Length - before);
            }
        }
    }

    private void Wrote(ClientSession session, int bytes)
    {
        counters.EventBytes += bytes;
        replies.Wrote(bytes);
        session.Connection.FlushAfterTurn();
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
}
