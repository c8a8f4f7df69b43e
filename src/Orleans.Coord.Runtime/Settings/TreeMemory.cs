namespace Orleans.Coord.Runtime;

/// <summary>How much of a silo's memory the tree may take.</summary>
internal static class TreeMemory
{
    /// <summary>What the log, the snapshots and the links need in a silo of any size.</summary>
    public const long BufferBytes = 64L << 20;

    // A larger tree could have 2^30 znodes, and no member could load its snapshot.
    private const long MostBytes = 192L << 30;

    /// <summary>The limit in bytes. If the setting is 0, the limit follows the memory.</summary>
    public static long LimitFor(long setting, MemoryScale memory) =>
        Math.Min(MostBytes, setting > 0 ? setting : Math.Max(memory.Bytes - BufferBytes, memory.Bytes / 2) / 5 * 2);

    /// <summary>The bytes for the old and the new state together, during a restore.</summary>
    public static long RestoreLimitFor(MemoryScale memory) => 2 * LimitFor(setting: 0, memory);

    /// <summary>The bytes for a leader's state. It may use the real memory, because the member needs it.</summary>
    public static long InboundLimitFor(long treeBytes) =>
        Math.Max(2 * treeBytes, RestoreLimitFor(new MemoryScale(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes)));
}
