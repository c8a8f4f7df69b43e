namespace Orleans.Coord.Tree;

/// <summary>A session with watches at this replica.</summary>
internal sealed class Watcher(long sessionId, object origin)
{
    private static readonly CallerIdentities _nobody = new("");

    public long SessionId { get; } = sessionId;

    /// <summary>See <see cref="WatchRoom.OriginOf"/>.</summary>
    public object Origin { get; } = origin;

    /// <summary>Its connection's identities. It gets no events of znodes that it may not read.</summary>
    public required CallerIdentities Who { get; set; }

    /// <summary>Its number in <see cref="WatchIndex"/>, while it has a watch.</summary>
    public int Number { get; set; }

    /// <summary>Its position among the watchers of each path. Only <see cref="WatchIndex"/> changes it.</summary>
    public Dictionary<WatchedPath, int> Paths { get; } = [];

    /// <summary>
    /// Goes once through its paths, after it has left. A new pass would have to skip all removed ones. A dictionary
    /// may lose entries and change values while it is enumerated.
    /// </summary>
    public IEnumerator<WatchedPath> Remaining => field ??= Paths.Keys.GetEnumerator();

    /// <summary>Bytes that its watches take, estimated.</summary>
    public long Bytes { get; set; }

    /// <summary>Whether its connection is gone, so that none of its watches fires any more.</summary>
    public bool HasLeft { get; private set; }

    /// <summary>Whether <see cref="WatchersAbove"/> contains it.</summary>
    public bool IsAbove { get; set; }

    /// <summary>How often <see cref="WatchersAbove"/> has met it again, since that was last counted.</summary>
    public int Repeats { get; set; }

    /// <summary>Number of the last trigger that it was told of, so that it is not told twice.</summary>
    public long LastTrigger { get; set; }

    /// <summary>Number of the last entry that had an event for it.</summary>
    public long LastEntry { get; set; }

    /// <summary>How many events that entry had for it.</summary>
    public int Events { get; set; }

    /// <summary>Where its next range begins, in events and bytes; null outside an <see cref="EventRun"/>.</summary>
    public (int Index, long Bytes)? RangeStart { get; set; }

    /// <summary>Its connection is gone. It drops the identities, because no limit counts them any more.</summary>
    public void Leave() => (HasLeft, Who) = (true, _nobody);
}
