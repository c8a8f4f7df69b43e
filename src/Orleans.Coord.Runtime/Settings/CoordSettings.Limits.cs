namespace Orleans.Coord.Runtime;

// How much clients may ask of a silo.
internal sealed partial record CoordSettings
{
    private const long LeastMemoryBytes = 2 * TreeMemory.BufferBytes;

    [Setting(
        "Requests must be smaller than this. A larger one closes the connection",
        Min = 1024, Max = CoordLimits.LargestMaxFrameBytes, Unit = "bytes", ZooKeeper = "jute.maxbuffer")]
    [Limit(LimitTopic.Requests, "bytes", "The connection is closed")]
    public int MaxFrameBytes { get; init; } = CoordLimits.DefaultMaxFrameBytes;

    [Setting(
        "The largest reply. A read with a larger result gets `BADARGUMENTS`",
        Min = 1024, Max = 1 << 28, Unit = "bytes")]
    [Limit(LimitTopic.Requests, "bytes", "`BADARGUMENTS`")]
    public int MaxReplyBytes { get; init; } = 64 << 20;

    [Setting(
        "Client connections. 0 means as many as the limit on open files allows, less a reserve. A higher value has no "
        + "effect. At the limit, a new connection replaces one that has not sent anything yet. The last 1/64 is for "
        + "addresses with fewer than 16 connections",
        Min = 0, Max = int.MaxValue, ZooKeeper = "maxCnxns")]
    [Limit(LimitTopic.Clients, "", "The connection is closed at once")]
    public int MaxConnections { get; init; } = 20_000;

    [Setting(
        "Connections from one address, and at most three quarters of all. 0 means no limit",
        Min = 0, Max = int.MaxValue, ZooKeeper = "maxClientCnxns")]
    [Limit(LimitTopic.Clients, "", "The connection is closed at once")]
    public int MaxClientConnections { get; init; } = 10_000;

    [Setting(
        "Sessions of the whole group. From seven eighths of this limit on, a new session ends an old one that has lost "
        + "its connection and owns no ephemerals. If there is none, clients at an address with a sixteenth of the "
        + "limit or more get no new sessions. If a member has more local sessions than this, each ends with its "
        + "connection. 0 means no limit",
        Min = 0, Max = int.MaxValue)]
    [Limit(LimitTopic.Clients, "", "The connection is closed. A local session gets `THROTTLEDOP` for its writes")]
    public int MaxSessions { get; init; } = 120_000;

    [Setting(
        "Watches of all clients of this silo. By default, `MaxWatchBytes` is reached first. Further ones get "
        + "`THROTTLEDOP`. ZooKeeper's clients are disconnected too, because their caches would not notice the code; "
        + "so is any client that sets its old watches again. The last eighth is for sessions with few watches: at "
        + "most 1/32 of the number that is left. Clients at one address can have 31/32 of the limit",
        Min = 1, Max = 100_000_000)]
    [Limit(LimitTopic.Clients, "", "`THROTTLEDOP`, or the connection is closed")]
    public int MaxWatches { get; init; } = 100_000_000;

    [Setting("Watches of one session. Beyond this, the same happens as for `MaxWatches`", Min = 1, Max = 100_000_000)]
    [Limit(LimitTopic.Clients, "", "`THROTTLEDOP`, or the connection is closed")]
    public int MaxSessionWatches { get; init; } = 100_000_000;

    [Setting(
        "Memory for all watches: 250 bytes for each, plus its path. Further watchers of a path take 100 bytes, plus "
        + "the path's bytes after the first 256. Beyond this limit, the same happens as for `MaxWatches`",
        Min = 1, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Clients, "bytes", "`THROTTLEDOP`, or the connection is closed")]
    public long MaxWatchBytes { get; init; } = 512L << 20;

    [Setting(
        "The budget for replies and events that the clients of this silo have not read yet. From half of it on, large "
        + "replies wait, and clients that do not read are disconnected. If it is full, writes are not applied until "
        + "there is room. 0 means no limit",
        Min = 0, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Clients, "bytes", "See `MaxStallMs`")]
    public long MaxUnsentBytes { get; init; } = 512L << 20;

    [Setting(
        "Requests of all clients that wait to be executed. Beyond this limit, the silo reads more slowly. 0 means no "
        + "limit on their number",
        Min = 0, Max = int.MaxValue, ZooKeeper = "globalOutstandingLimit")]
    [Limit(LimitTopic.Clients, "", "Each connection may have only `FreeConnectionBytes` of them")]
    public int MaxOutstandingRequests { get; init; } = 65_536;

    [Setting(
        "The budget for all requests that are not executed yet. From half of it on, the silo reads only a little ahead "
        + "of each client, so the other half is for large requests. At least twice MaxFrameBytes",
        Min = 1, Unit = "bytes", ZooKeeper = "largeRequestMaxBytes")]
    [Limit(LimitTopic.Requests, "bytes", "Large requests wait for room, the oldest first. See `MaxStallMs`")]
    public long MaxLargeRequestsBytes { get; init; } = 256 << 20;

    [Setting("New connections per second. 0 means no limit", Min = 0, Max = 1000000, ZooKeeper = "connectionMaxTokens")]
    [Limit(LimitTopic.Clients, "", "The connection is closed. A quarter more may come from other addresses")]
    public int MaxConnectsPerSecond { get; init; }

    [Setting(
        "The memory that the silo plans with. The default of `MaxTreeBytes` follows it, and below 6 GiB [other "
        + "limits](limits.md#silos-with-little-memory) do too. 0 means all that .NET may use: three quarters of a "
        + "container's limit, or the machine's memory. A higher value has no effect. Set it if the silo shares that "
        + "memory with other programs",
        Min = 0, Max = 1L << 44, Unit = "bytes")]
    public long MemoryBytes { get; init; }

    [Setting(
        "Memory for the tree: all paths, data and access control lists, and 200 bytes for each znode, or 400 if it "
        + "has children. Above it, the silo refuses writes, except deletes (`mntr`: `zk_coord_tree_full`). 0 means "
        + "0.4 × (`MemoryBytes` − 64 MiB), which leaves room for clients, snapshots and garbage. "
        + "Members with more memory refuse writes too, once the tree is too large for a majority. "
        + "The tree never gets more than 192 GiB",
        Min = 0, Max = 1L << 40, Unit = "bytes")]
    [Limit(LimitTopic.Disk, "bytes", "`SYSTEMERROR` for writes, except deletes, until there is room")]
    public long MaxTreeBytes { get; init; }

    internal MemoryScale Memory =>
        new(Math.Min(MemoryBytes > 0 ? MemoryBytes : long.MaxValue, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes));

    internal long UsableTreeBytes => TreeMemory.LimitFor(MaxTreeBytes, Memory);

    internal int UsableConnections => Gateway.DescriptorLimits.MaxConnections(MaxConnections);

    internal void ValidateMemory() => Require(
        MemoryBytes is 0 or >= LeastMemoryBytes, nameof(MemoryBytes), MemoryBytes.ToString(),
        $"0, or at least {LeastMemoryBytes} bytes");

    private void ValidateSizes()
    {
        ValidateMemory();
        Require(
            MaxReplyBytes >= MaxFrameBytes, nameof(MaxReplyBytes), MaxReplyBytes.ToString(),
            $"at least MaxFrameBytes, which is {MaxFrameBytes}: what was written must be readable");
        Require(
            MaxLargeRequestsBytes >= 2L * MaxFrameBytes, nameof(MaxLargeRequestsBytes), $"{MaxLargeRequestsBytes}",
            $"at least twice MaxFrameBytes, which is {MaxFrameBytes}: the largest request must have room");
        Require(
            MaxFrameBytes < SegmentBytes || !IsInStore, nameof(MaxFrameBytes), MaxFrameBytes.ToString(),
            $"less than SegmentBytes, which is {SegmentBytes}, if the log is in a store");
    }
}
