using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The bytes of a znode's cell. Every cell begins with a head of 28 bytes. Fields that most znodes do not need are in
/// groups, and a group is only there if it says anything. A znode that was never written, has no children and is open
/// to everybody has no groups. Then come name and data. Fields are read and written in place, because a processor has
/// to wait when it reads as a whole what was just written in parts.
/// </summary>
internal static class ZnodeLayout
{
    private const byte WrittenBit = 1;
    private const byte ParentBit = 2;
    private const byte RuledBit = 4;
    private const byte GroupBits = WrittenBit | ParentBit | RuledBit;
    private const byte OutsideBit = 8;
    private const byte NullBit = 16;
    private const byte DeadBit = 32;
    private const byte BodyBits = OutsideBit | NullBit | DeadBit;
    private const int KindShift = 6;

    private const int ShapeAt = 2 * sizeof(int);
    private const int NameLengthAt = ShapeAt + 1;
    private const int HeadBytes = 28;
    private const int WrittenBytes = 20;
    private const int ParentBytes = 16;
    private const int RuledBytes = 16;

    /// <summary>The most bytes of name and data in a cell. Longer ones are in an array of their own.</summary>
    public const int MaxBodyBytes = CellArena.MaxCellBytes - HeadBytes - WrittenBytes - ParentBytes - RuledBytes;

    /// <summary>Where name and data begin, for each set of groups.</summary>
    private static ReadOnlySpan<byte> Starts => [28, 48, 44, 64, 44, 64, 60, 80];

    public static ref readonly Head HeadOf(ReadOnlySpan<byte> cell) => ref MemoryMarshal.AsRef<Head>(cell);

    public static bool IsDead(ReadOnlySpan<byte> cell) => (cell[ShapeAt] & DeadBit) != 0;

    /// <summary>Whether name and data are outside the cell.</summary>
    public static bool IsOutside(ReadOnlySpan<byte> cell) => (cell[ShapeAt] & OutsideBit) != 0;

    /// <summary>The number of the znode's access control list, which is the last of all fields.</summary>
    public static int AclOf(ReadOnlySpan<byte> cell)
    {
        int shape = cell[ShapeAt];
        return (shape & RuledBit) == 0 ? 0 : MemoryMarshal.Read<int>(cell[(Starts[shape & GroupBits] - sizeof(int))..]);
    }

    /// <summary>The number of the table of the znode's children, last in its group; 0 if it has none.</summary>
    public static int ChildrenOf(ReadOnlySpan<byte> cell)
    {
        int shape = cell[ShapeAt];
        return (shape & ParentBit) == 0 ? 0
            : MemoryMarshal.Read<int>(cell[(Starts[shape & (WrittenBit | ParentBit)] - sizeof(int))..]);
    }

    /// <summary>Whether a znode has a name, which is in its cell.</summary>
    public static bool IsNamed(ReadOnlySpan<byte> cell, ReadOnlySpan<byte> name) =>
        cell[NameLengthAt] == name.Length
        && name.SequenceEqual(cell.Slice(Starts[cell[ShapeAt] & GroupBits], name.Length));

    public static void Read(ReadOnlySpan<byte> cell, out ZnodeFields fields)
    {
        ref readonly Head head = ref HeadOf(cell);
        fields = default;
        fields.Table = head.Table;
        fields.Kind = head.Kind;
        fields.Czxid = fields.Mzxid = fields.Pzxid = head.Czxid;
        fields.Ctime = fields.Mtime = head.Ctime;
        if ((head.Shape & GroupBits) != 0)
        {
            ReadGroups(cell[HeadBytes..], head.Shape, ref fields);
        }
    }

    /// <summary>Begins a cell for a znode with the slot and the lengths of another head.</summary>
    public static void Begin(Span<byte> cell, in Head like) => MemoryMarshal.Write(cell, like);

    /// <summary>Writes the fields into a cell that was begun.</summary>
    /// <param name="cell">The cell.</param>
    /// <param name="fields">What to write.</param>
    /// <param name="body">See <see cref="ShapeOf"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Write(Span<byte> cell, in ZnodeFields fields, int body)
    {
        byte groups = GroupsOf(fields);
        ref Head head = ref MemoryMarshal.AsRef<Head>(cell);
        head.Table = fields.Table;
        head.Shape = (byte)((body & BodyBits) | groups | ((int)fields.Kind << KindShift));
        head.Czxid = fields.Czxid;
        head.Ctime = fields.Ctime;
        if (groups != 0)
        {
            WriteGroups(cell[HeadBytes..], groups, fields);
        }
    }

    /// <summary>What a head says about name and data.</summary>
    public static byte ShapeOf(bool isOutside, bool isNull) =>
        (byte)((isOutside ? OutsideBit : 0) | (isNull ? NullBit : 0));

    /// <summary>Changes the table that the znode is in.</summary>
    public static void Place(Span<byte> cell, int table) => MemoryMarshal.AsRef<Head>(cell).Table = table;

    /// <summary>Marks a znode as deleted, or as alive again.</summary>
    public static void Mark(Span<byte> cell, bool isDead)
    {
        Invariant.Check(IsDead(cell) != isDead);
        cell[ShapeAt] ^= DeadBit;
    }

    /// <summary>Where name and data begin in a cell with these fields.</summary>
    public static int StartOf(in ZnodeFields fields) => Starts[GroupsOf(fields)];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte GroupsOf(in ZnodeFields fields)
    {
        int groups = 0;
        if (fields.Mzxid != fields.Czxid || fields.Mtime != fields.Ctime || fields.Version != 0)
        {
            groups |= WrittenBit;
        }

        if (fields.Pzxid != fields.Czxid || fields.CreatedChildren != 0 || fields.Children != 0)
        {
            groups |= ParentBit;
        }

        if (fields.OwnerOrTtl != 0 || fields.Aversion != 0 || fields.Acl != 0)
        {
            groups |= RuledBit;
        }

        return (byte)groups;
    }

    private static void ReadGroups(ReadOnlySpan<byte> groups, byte shape, ref ZnodeFields fields)
    {
        if ((shape & WrittenBit) != 0)
        {
            ref readonly Written written = ref MemoryMarshal.AsRef<Written>(groups);
            fields.Mzxid = written.Mzxid;
            fields.Mtime = written.Mtime;
            fields.Version = written.Version;
            groups = groups[WrittenBytes..];
        }

        if ((shape & ParentBit) != 0)
        {
            ref readonly Parent parent = ref MemoryMarshal.AsRef<Parent>(groups);
            fields.Pzxid = parent.Pzxid;
            fields.CreatedChildren = parent.Created;
            fields.Children = parent.Children;
            groups = groups[ParentBytes..];
        }

        if ((shape & RuledBit) != 0)
        {
            ref readonly Ruled ruled = ref MemoryMarshal.AsRef<Ruled>(groups);
            fields.OwnerOrTtl = ruled.OwnerOrTtl;
            fields.Aversion = ruled.Aversion;
            fields.Acl = ruled.Acl;
        }
    }

    private static void WriteGroups(Span<byte> groups, byte shape, in ZnodeFields fields)
    {
        if ((shape & WrittenBit) != 0)
        {
            ref Written written = ref MemoryMarshal.AsRef<Written>(groups);
            written.Mzxid = fields.Mzxid;
            written.Mtime = fields.Mtime;
            written.Version = fields.Version;
            groups = groups[WrittenBytes..];
        }

        if ((shape & ParentBit) != 0)
        {
            ref Parent parent = ref MemoryMarshal.AsRef<Parent>(groups);
            parent.Pzxid = fields.Pzxid;
            parent.Created = fields.CreatedChildren;
            parent.Children = fields.Children;
            groups = groups[ParentBytes..];
        }

        if ((shape & RuledBit) != 0)
        {
            ref Ruled ruled = ref MemoryMarshal.AsRef<Ruled>(groups);
            ruled.OwnerOrTtl = fields.OwnerOrTtl;
            ruled.Aversion = fields.Aversion;
            ruled.Acl = fields.Acl;
        }
    }

    /// <summary>What every cell begins with. The slot comes first, as the arena requires.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = sizeof(int))]
    public struct Head
    {
        public int Slot { get; set; }

        public int Table { get; set; }

        public byte Shape { get; set; }

        public byte NameLength { get; set; }

        public ushort DataLength { get; set; }

        public long Czxid { get; set; }

        public long Ctime { get; set; }

        public readonly ZnodeKind Kind => (ZnodeKind)(Shape >> KindShift);

        public readonly bool IsOutside => (Shape & OutsideBit) != 0;

        public readonly bool IsNull => (Shape & NullBit) != 0;

        public readonly bool IsDead => (Shape & DeadBit) != 0;

        /// <summary>Where name and data begin.</summary>
        public readonly int Start => Starts[Shape & GroupBits];
    }

    [StructLayout(LayoutKind.Sequential, Pack = sizeof(int))]
    private struct Written
    {
        public long Mzxid;
        public long Mtime;
        public int Version;
    }

    [StructLayout(LayoutKind.Sequential, Pack = sizeof(int))]
    private struct Parent
    {
        public long Pzxid;
        public int Created;
        public int Children;
    }

    [StructLayout(LayoutKind.Sequential, Pack = sizeof(int))]
    private struct Ruled
    {
        public long OwnerOrTtl;
        public int Aversion;
        public int Acl;
    }
}
