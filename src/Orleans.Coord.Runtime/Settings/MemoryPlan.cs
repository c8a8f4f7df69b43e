using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime;

/// <summary>
/// How a silo divides <c>MemoryBytes</c>: what each budget may take at most. With the default settings and 384 MiB or
/// more, they add up to less than the whole.
/// </summary>
internal static partial class MemoryPlan
{
    // The objects of a connection, its input buffer, and what it holds outside the two budgets.
    private const long ConnectionBytes = (16 << 10) + (2 * CoordLimits.FreeConnectionBytes);

    // The session, its lease, and a few small results.
    private const long SessionBytes = 2 << 10;

    // The most that one of MaxEntryEvents stands for.
    private const long EventBytes = 256;

    /// <summary>The budgets for requests and for replies, which sockets and grains share.</summary>
    /// <param name="settings">The settings of a silo, or of a namespace.</param>
    /// <param name="silo">For a namespace, the budgets from which it borrows.</param>
    public static ClientBudgets Budgets(CoordSettings settings, ClientBudgets? silo = null) =>
        new(settings.MaxLargeRequestsBytes, settings.MaxUnsentBytes, settings.MaxOutstandingRequests, silo);

    /// <summary>See <see cref="ReplicaOptions.LowDiskLogBytes"/>. Many namespaces may share one low disk.</summary>
    public static long LowDiskLogBytes(CoordSettings settings) => Math.Max(
        settings.IsOfNamespace
            ? Math.Min(settings.DiskReserveBytes / 8, settings.Memory.Bytes / 24)
            : settings.DiskReserveBytes / 4,
        settings.MaxFrameBytes);

    /// <summary>See <see cref="ReplicaOptions.SnapshotMemoryBytes"/>. A snapshot may take an eighth more.</summary>
    public static long SnapshotBytes(CoordSettings settings) =>
        Math.Max(settings.UsableTreeBytes, TreeMemory.BufferBytes);

    /// <summary>The most memory of a tree of so many bytes, while a snapshot is taken.</summary>
    public static long WithSnapshot(long treeBytes) => treeBytes / 8 * 9;

    /// <summary>Bytes of messages from other members that may wait. Half holds what a leader has in flight.</summary>
    public static long PeerQueueBytes(CoordSettings settings) =>
        settings.Memory.Fit(CoordLimits.MaxQueuedPeerBytes, least: 2 * new RaftOptions().MaxInflightBytes);

    /// <summary>Raft's limits on the entries in memory.</summary>
    public static RaftOptions LogOptions(CoordSettings settings)
    {
        var full = new RaftOptions();
        // A leader must not hand over because of one large write.
        long leastUnsynced = Math.Max(2 * full.MaxInflightBytes, 4L * settings.MaxFrameBytes);
        return full with
        {
            MaxUnsyncedBytes = settings.Memory.Fit(full.MaxUnsyncedBytes, leastUnsynced),
            MaxUnappliedBytes = settings.Memory.Fit(full.MaxUnappliedBytes, full.MaxInflightBytes),
            MaxWindowBytes = Math.Min(
                settings.Memory.Fit(full.MaxWindowBytes, 2 * CoordLimits.MaxLeadBytes), settings.Memory.Bytes / 8),
        };
    }

    /// <summary>The parts. A setting that is 0 for no limit counts for nothing.</summary>
    public static (string What, long Bytes)[] Parts(CoordSettings settings)
    {
        RaftOptions log = LogOptions(settings);
        return
        [
            ("the tree (MaxTreeBytes), and what a snapshot keeps of it", WithSnapshot(SnapshotBytes(settings))),
            ("requests (MaxLargeRequestsBytes)", settings.MaxLargeRequestsBytes),
            ("replies and events (MaxUnsentBytes)", settings.MaxUnsentBytes),
            (
                "one reply (MaxReplyBytes), or the events of one write",
                Math.Max(settings.MaxReplyBytes, EventBytes * CoordLimits.MaxEntryEvents)),
            ("watches (MaxWatchBytes)", settings.MaxWatchBytes),
            ("connections (MaxConnections)", ConnectionBytes * settings.MaxConnections),
            ("sessions (MaxSessions)", SessionBytes * settings.MaxSessions),
            ("results of numbered writes", 2 * SessionWrites.MaxResultBytes(settings.Memory)),
            ("entries of the log", log.MaxUnsyncedBytes + log.MaxUnappliedBytes + log.MaxWindowBytes),
            ("messages from and to two other members", PeerQueueBytes(settings) + (2 * log.MaxInflightBytes)),
        ];
    }

    /// <summary>The sum of all parts but the tree.</summary>
    public static long BytesBesideTree(CoordSettings settings) =>
        Parts(settings).Sum(static part => part.Bytes) - WithSnapshot(SnapshotBytes(settings));

    /// <summary>Warns if the parts add up to more than the memory.</summary>
    public static void WarnIfTooLarge(CoordSettings settings, ILogger logger)
    {
        (string What, long Bytes)[] parts = Parts(settings);
        long sum = parts.Sum(static part => part.Bytes >> 10) << 10;
        if (sum > settings.Memory.Bytes)
        {
            IEnumerable<string> largest = parts.OrderByDescending(static part => part.Bytes).Take(3)
                .Select(static part => $"{part.Bytes >> 20} MiB for {part.What}");
            TooLarge(logger, sum >> 20, settings.Memory.Bytes >> 20, string.Join("; ", largest));
        }
    }

    [LoggerMessage(
        500, LogLevel.Warning,
        "The budgets of this silo add up to {Sum} MiB, but it has {Memory} MiB (Coord:MemoryBytes). Under load it may "
        + "run out of memory. Give it more, or lower a setting. The largest parts: {Largest}")]
    private static partial void TooLarge(ILogger logger, long sum, long memory, string largest);
}
