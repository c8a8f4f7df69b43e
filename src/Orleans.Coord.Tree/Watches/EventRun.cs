namespace Orleans.Coord.Tree;

/// <summary>
/// Consecutive changes of one entry that the same sessions hear of. Each change is listed once, and each session gets
/// a range of that list. Copying a range costs far less than making its events.
/// </summary>
internal sealed class EventRun
{
    // Copying and sending this much takes as long as one event of its own.
    private const int BytesPerEvent = 256;
    private const int FrameBytes = 32;

    // The list and its encoding each take a copy.
    private const int OwnCopies = 2;

    private readonly List<Watcher> _watchers = [];
    private long _lastTrigger;

    // The frames of the entry's shared events, and all copies of them.
    private long _bytes;
    private long _copied;

    /// <summary>Whether the run has sessions.</summary>
    public bool IsOpen => _watchers.Count > 0;

    /// <summary>What the entry's runs have cost, in events.</summary>
    public int Cost => (int)(_copied / BytesPerEvent);

    /// <summary>What more changes of a path would cost, in events.</summary>
    public long CostOf(ReadOnlySpan<byte> path, int changes = 1) => changes * CopiesOf(path) / BytesPerEvent;

    /// <summary>A new entry is about to report what it did.</summary>
    public void BeginEntry() => (_bytes, _copied) = (0, 0);

    /// <summary>The session hears of all further changes of the run.</summary>
    public void Join(Watcher watcher, ApplyResult result)
    {
        watcher.RangeStart = (result.Shared.Count, _bytes);
        _watchers.Add(watcher);
    }

    /// <summary>Tells all sessions of the run about a change.</summary>
    public void Add(long trigger, WatchEventType type, byte[] path, ApplyResult result)
    {
        result.Shared.Add((type, path, _watchers.Count));
        _lastTrigger = trigger;
        _bytes += FrameBytes + path.Length;
        _copied += CopiesOf(path);
    }

    /// <summary>Whether the run has told the session about this trigger.</summary>
    public bool HasTold(Watcher watcher, long trigger) => _lastTrigger == trigger && watcher.RangeStart is not null;

    /// <summary>Reports the session's range up to now, so that an event of its own can follow.</summary>
    public void Flush(Watcher watcher, ApplyResult result)
    {
        if (watcher.RangeStart is not var (first, before) || first == result.Shared.Count)
        {
            return;
        }

        // Even the shortest range costs as much as an event.
        long missing = Math.Max(0, BytesPerEvent - (_bytes - before));
        int cost = (int)((_bytes - before + missing) / BytesPerEvent);
        _copied += missing;
        watcher.Events += cost;
        watcher.RangeStart = (result.Shared.Count, _bytes);
        result.Ranges.Add(new EventRange(watcher.SessionId, result.Events.Count, first, result.Shared.Count, cost));
    }

    /// <summary>Reports all ranges. The next run begins without sessions.</summary>
    public void End(ApplyResult result)
    {
        foreach (Watcher watcher in _watchers)
        {
            Flush(watcher, result);
            watcher.RangeStart = null;
        }

        _watchers.Clear();
    }

    private long CopiesOf(ReadOnlySpan<byte> path) => (long)(_watchers.Count + OwnCopies) * (FrameBytes + path.Length);
}
