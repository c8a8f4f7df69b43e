namespace Orleans.Coord.Replication;

/// <summary>
/// What requests cost, in units of about a nanosecond on an ordinary machine. The cost is counted, not measured, so
/// that the simulator can repeat a run. The tree counts its own work in the same unit.
/// </summary>
internal static class Cost
{
    /// <summary>What the requests of one turn may cost. A write waits for several turns.</summary>
    public const long Turn = 2_000_000;

    /// <summary>Taking a session from a queue.</summary>
    public const long Visit = 50;

    /// <summary>Keeping a request until the leader, or an earlier request, has been answered.</summary>
    public const long Keep = 1_000;

    /// <summary>A byte of a write. It goes to the disks of all members.</summary>
    public const long LoggedByte = 2;

    private const long Znode = 1_000;

    /// <summary>A read. Every other byte of its path may name a znode somewhere in memory.</summary>
    public static long OfRead(int requestBytes, int replyBytes) => 600 + (8L * requestBytes) + replyBytes;

    /// <summary>What a login costs in addition. It is hashed, and all identities are encoded again.</summary>
    public static long OfLogin(int identityBytes) => 2_000 + (3L * identityBytes);

    /// <summary>A write of so many bytes, which weighs as much as a change of so many znodes.</summary>
    public static long OfWrite(int bytes, int znodes) => Math.Max(LoggedByte * bytes, Znode * znodes);
}
