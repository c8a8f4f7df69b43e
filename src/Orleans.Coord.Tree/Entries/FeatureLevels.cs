namespace Orleans.Coord.Tree;

/// <summary>
/// Versions of the state machine's behaviour. Each entry has the level at which to apply it. The leader raises it once
/// all members of the group know the next one, and it never falls. So members of different versions do the same while
/// they are upgraded one by one.
/// <para>
/// If a change makes an entry do something else, or adds a kind of entry, it needs a new level. The code must check
/// <see cref="CoordStateMachine.FeatureLevel"/> before it does the new thing.
/// </para>
/// </summary>
public static class FeatureLevels
{
    /// <summary>ZooKeeper's operations. A group begins here until an entry has a higher level.</summary>
    public const byte First = 1;

    /// <summary>
    /// Numbered writes, the operations of ClickHouse Keeper, and changes of the members on a host's behalf.
    /// </summary>
    public const byte Extensions = 2;

    /// <summary>A snapshot may replace the tree through the log.</summary>
    public const byte Restore = 3;

    /// <summary>
    /// What one entry may do and what the state may hold is limited (<see cref="EntryLimits"/>). A session with very
    /// many ephemerals ends over several entries. The time of entries may go back.
    /// </summary>
    public const byte Bounded = 4;

    /// <summary>
    /// Znodes with long or deep paths count more towards <see cref="EntryLimits.Znodes"/>, because a change of them
    /// takes longer. Two members may both accept clients at all their addresses with and without TLS.
    /// </summary>
    public const byte Weighed = 5;

    /// <summary>
    /// One entry may change fewer znodes, so that it takes less time. The end of a session deletes its ephemerals in
    /// smaller parts.
    /// </summary>
    public const byte Brief = 6;

    /// <summary>
    /// Members write new segments of their logs directly over old ones, without zeros in between. Entries do the same
    /// as before.
    /// </summary>
    public const byte Overwriting = 7;

    /// <summary>A large command takes several entries, so that small ones pass between them.</summary>
    public const byte Parts = 8;

    /// <summary>
    /// The access control lists that one entry names are limited together. A recursive removal counts the same bytes in
    /// quotas, whatever order the children have.
    /// </summary>
    public const byte Lists = 9;

    /// <summary>Snapshots store the numbers of a znode in fewer bytes. Entries do the same as before.</summary>
    public const byte Packed = 10;

    /// <summary>Entries take fewer bytes on the disk and between members. They do the same as before.</summary>
    public const byte PackedEntries = 11;

    /// <summary>The text of a quota must be short, because each operation of a multi reads it.</summary>
    public const byte ShortQuotas = 12;

    /// <summary>A <c>create2</c> in a multi is answered with the new znode's stat, as in ZooKeeper 3.9.</summary>
    public const byte MultiStat = 13;

    /// <summary>The id of a removed member may go to a new one, with a higher tenure (<see cref="Tenures"/>).</summary>
    internal const byte IdsReturn = 14;

    /// <summary>
    /// A log in grain storage has small, compressed records, which are written over and never deleted. Entries do the
    /// same as before.
    /// </summary>
    internal const byte SmallRecords = 15;

    /// <summary>
    /// A log in grain storage raises its zxid without a new snapshot, so its entries may have gaps. Entries do the same
    /// as before.
    /// </summary>
    public const byte LogGaps = 16;

    /// <summary>
    /// The lowest level at which entries are written, because every member knows it. Lower ones occur only in stored
    /// logs and snapshots.
    /// </summary>
    public const byte Floor = MultiStat;

    /// <summary>The newest level that this version knows.</summary>
    public static byte Latest => LogGaps;
}
