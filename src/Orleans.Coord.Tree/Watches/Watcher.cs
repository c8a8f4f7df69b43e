namespace Orleans.Coord.Tree;

/// <summary>A session with watches at this replica.</summary>
internal sealed class Watcher(long sessionId, object origin)
{
    public long SessionId { get; } = sessionId;

    /// <summary>See <see cref="WatchRoom.OriginOf"/>.</summary>
    public object Origin { get; } = origin;

    /// <summary>Its connection's identities. It gets no events of znodes that it may not read.</summary>
    public required CallerIdentities Who { get; set; }

    /// <summary>The paths. Each has the kinds set there, and this session's position among its watchers.</summary>
    public Dictionary<WatchedPath, (WatchKinds Kinds, int Position)> Paths { get; } = [];

    /// <summary>Bytes that its watches take, estimated.</summary>
    public long Bytes { get; set; }

    /// <summary>Whether its connection is gone, so that none of its watches fires any more.</summary>
    public bool HasLeft { get; set; }

    /// <summary>Whether <see cref="WatchersAbove"/> contains it.</summary>
    public bool IsAbove { get; set; }

    /// <summary>Number of the last trigger that it was told of, so that it is not told twice.</summary>
    public long LastTrigger { get; set; }

    /// <summary>Number of the last entry that had an event for it.</summary>
    public long LastEntry { get; set; }

    /// <summary>How many events that entry had for it.</summary>
    public int Events { get; set; }
}
