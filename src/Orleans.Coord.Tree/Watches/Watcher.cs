using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>What one session has set at one path.</summary>
internal struct Watch
{
    public WatchKinds Kinds;

    // The numbers of the sessions that came to this path right before and after it; 0 for none.
    public int Older;
    public int Newer;
}

/// <summary>A session with watches at this replica.</summary>
internal sealed class Watcher(long sessionId, object origin)
{
    private static readonly CallerIdentities _nobody = new("");

    public long SessionId { get; } = sessionId;

    /// <summary>See <see cref="WatchRoom.OriginOf"/>.</summary>
    public object Origin { get; } = origin;

    /// <summary>Its connection's identities. It gets no events of znodes that it may not read.</summary>
    public required CallerIdentities Who { get; set; }

    /// <summary>Its number in <see cref="WatchedPaths"/>, while it has a watch.</summary>
    public int Number { get; set; }

    /// <summary>Its watches. Only <see cref="WatchedPaths"/> adds and removes them.</summary>
    public Dictionary<WatchedPath, Watch> Paths { get; } = [];

    /// <summary>Bytes that its watches take, estimated.</summary>
    public long Bytes { get; set; }

    /// <summary>Whether its connection is gone, so that none of its watches fires any more.</summary>
    public bool HasLeft { get; private set; }

    /// <summary>Whether <see cref="WatchersAbove"/> contains it.</summary>
    public bool IsAbove { get; set; }

    /// <summary>Number of the last trigger that it was told of, so that it is not told twice.</summary>
    public long LastTrigger { get; set; }

    /// <summary>Number of the last entry that had an event for it.</summary>
    public long LastEntry { get; set; }

    /// <summary>How many events that entry had for it.</summary>
    public int Events { get; set; }

    /// <summary>Its connection is gone. It drops the identities, because no limit counts them any more.</summary>
    public void Leave() => (HasLeft, Who) = (true, _nobody);

    /// <summary>Its watch at a path that it watches.</summary>
    public ref Watch At(WatchedPath path) => ref CollectionsMarshal.GetValueRefOrNullRef(Paths, path);

    /// <summary>What it has set at any path.</summary>
    public WatchKinds KindsAt(WatchedPath path) => Paths.TryGetValue(path, out Watch watch) ? watch.Kinds : default;
}
