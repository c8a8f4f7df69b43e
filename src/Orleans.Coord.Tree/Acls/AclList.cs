using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>An access control list that any number of znodes share. Only its use count changes.</summary>
internal sealed class AclList
{
    private const ulong HashSeed = 0x5EED_0000_0000_0002;
    private const int BytesPerEntry = 128;

    // A short list keeps only its addresses in a parsed form.
    private const int ShortBytes = 160;
    private const int BytesPerAddress = 80;

    // A long list's own objects take about this much, and so does each dictionary of its index.
    private const int BytesPerPart = 256;

    public AclList(long id, byte[] encoded, int place = 0)
    {
        Id = id;
        Place = place;
        Encoded = encoded;
        Hash = TreeHash.Bytes(encoded, HashSeed);
        ContentHash = BytesComparer.Instance.GetHashCode(encoded);
        Index = new AclIndex(encoded);
        IsOpen = Index.Count == 1 && Index.Anyone == Permissions.All;
    }

    /// <summary>
    /// Names the list in snapshots. It is not part of the state: replicas may number lists differently.
    /// </summary>
    public long Id { get; }

    /// <summary>Names the list in znodes' records, as long as it is in use; 0 for the open one.</summary>
    public int Place { get; }

    /// <summary>The list as a jute vector.</summary>
    public byte[] Encoded { get; }

    /// <summary>For the digest.</summary>
    public ulong Hash { get; }

    /// <summary>For the <see cref="AclTable"/>. It differs between processes, so no client can choose it.</summary>
    public int ContentHash { get; }

    /// <summary>The place of the next list in the same chain of the table.</summary>
    public int Next { get; set; }

    /// <summary>Whether everybody may do everything. If so, checks do not look at the caller.</summary>
    public bool IsOpen { get; }

    /// <summary>Whether everybody may read.</summary>
    public bool IsPublic => (Index.Anyone & Permissions.Read) != 0;

    /// <summary>Number of znodes that have it.</summary>
    public int Users { get; set; }

    /// <summary>The bytes that it takes in memory, roughly.</summary>
    public long Bytes => Index.IsLong
        ? BytesOf(Encoded) + (BytesPerPart * (1L + Index.Dictionaries))
        : ShortBytes + (2L * Encoded.Length) + (BytesPerAddress * Index.AddressCount);

    /// <summary>The newest block of the <see cref="ChangeHistory"/> that keeps it alive; null for none.</summary>
    public object? Keeper { get; set; }

    /// <summary>The last log entry that judged the list, so that each log entry judges it only once.</summary>
    public long JudgedAt { get; set; }

    /// <summary>The rights that the list gives to that log entry's caller.</summary>
    public Permissions Judged { get; set; }

    /// <summary>It is made with the list, because one write may judge far more lists than it may create.</summary>
    public AclIndex Index { get; }

    /// <summary>The bytes that a list's entries take, roughly. This is part of the replicated rules.</summary>
    /// <param name="encoded">The list as a jute vector.</param>
    public static long BytesOf(ReadOnlySpan<byte> encoded) =>
        (2L * encoded.Length) + ((long)new JuteReader(encoded).ReadInt() * BytesPerEntry);
}
