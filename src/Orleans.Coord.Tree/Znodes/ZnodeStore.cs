using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// Znodes as records in an arena, by slot. It knows their bytes, not their rules. Spans of names and data are valid
/// until a znode comes, goes or changes.
/// </summary>
internal sealed class ZnodeStore(AclTable acls)
{
    /// <summary>An entry may move about this many children.</summary>
    public const int MaxMoved = 100_000;

    /// <summary>The limit for <see cref="MovedInRow"/>.</summary>
    public const int MaxMovedInRow = 4 * MaxMoved;

    /// <summary>By how much each entry lowers <see cref="MovedInRow"/>. So many moves take about 10 µs.</summary>
    public const int MovesPerEntry = 128;

    private const int OutsideBytes = sizeof(int);

    private readonly CellArena _cells = new();

    // Names and data that do not fit into a cell.
    private readonly Numbered<LargeBody> _bodies = new();

    /// <summary>Where each znode is.</summary>
    public ZnodeRegistry Registry { get; } = new();

    /// <summary>The children's tables of all parents.</summary>
    public Numbered<ChildTable> Tables { get; } = new();

    public AclTable Acls { get; } = acls;

    /// <summary>Bytes that nobody will change. A znode keeps its data there, if they contain little else.</summary>
    public ReadOnlyMemory<byte> Lasting { get; set; }

    /// <summary>Bytes of memory for the records.</summary>
    public long Bytes => _cells.Bytes;

    /// <summary>Whether the name and data of any znode do not fit into its cell.</summary>
    public bool HasLargeBodies => _bodies.Count > 0;

    /// <summary>The deleted znodes that unfinished lists keep.</summary>
    public Departures Departures { get; } = new();

    /// <summary>Bytes of tables that this entry has copied for unfinished lists.</summary>
    public long CopiedBytes { get; set; }

    /// <summary>Children that this entry has moved to other buckets.</summary>
    public long Moved { get; set; }

    /// <summary>Children that large steps have moved lately. Each entry lowers it.</summary>
    public long MovedInRow { get; set; }

    /// <summary>Whether an entry is being applied, so that clients wait.</summary>
    public bool IsInEntry { get; set; }

    /// <summary>Tables that an entry had no time to shrink. A later entry shrinks one, if it may.</summary>
    public HashSet<ChildTable> Untidy { get; } = [];

    /// <summary>Whether tables may still be tidied. If not, a later entry does that.</summary>
    public bool MayMove => !IsInEntry || Moved < MaxMoved;

    /// <summary>
    /// The same for a step that moves many children. A client can prepare thousands of them, and start each with a
    /// short write. So the earlier entries count too.
    /// </summary>
    public bool MayMoveMany => !IsInEntry || (MayMove && MovedInRow < MaxMovedInRow);

    /// <summary>An entry begins. It may move only so many children.</summary>
    public void BeginEntry()
    {
        (Moved, IsInEntry) = (0, true);
        MovedInRow = Math.Max(0, MovedInRow - MovesPerEntry);
        if (Untidy.Count > 0 && MayMoveMany)
        {
            Untidy.First().Tidy();
        }
    }

    /// <summary>Whether the slot has a znode that is not deleted.</summary>
    public bool Has(int slot) =>
        (uint)slot < (uint)Registry.HighWater
        && Registry[slot] is > 0 and long cell
        && !ZnodeLayout.IsDead(_cells[cell]);

    /// <summary>The beginning of a znode's record; valid until a znode comes, goes or changes.</summary>
    public ref readonly ZnodeLayout.Head HeadOf(int slot) => ref ZnodeLayout.HeadOf(_cells[Registry[slot]]);

    /// <summary>Reads a little of each part of a record, for <see cref="Prefetch"/>.</summary>
    public int Touch(long cell)
    {
        const int CacheLine = 64;
        ReadOnlySpan<byte> bytes = _cells[cell];
        int last = bytes.Length - 1;
        return bytes[0] + bytes[Math.Min(CacheLine, last)] + bytes[Math.Min(2 * CacheLine, last)];
    }

    public ZnodeFields FieldsOf(int slot)
    {
        ZnodeLayout.Read(_cells[Registry[slot]], out ZnodeFields fields);
        return fields;
    }

    /// <summary>The table that a znode is in; null for the root.</summary>
    public ChildTable? TableAround(int slot) => Tables[HeadOf(slot).Table];

    /// <summary>The table of a znode's children; null if there is none.</summary>
    public ChildTable? TableBelow(int slot) => Tables[ZnodeLayout.ChildrenOf(_cells[Registry[slot]])];

    public AclList AclOf(int slot) => Acls[ZnodeLayout.AclOf(_cells[Registry[slot]])];

    /// <summary>Whether a znode has this name.</summary>
    public bool IsNamed(int slot, ReadOnlySpan<byte> name)
    {
        ReadOnlySpan<byte> cell = _cells[Registry[slot]];
        return ZnodeLayout.IsOutside(cell) ? name.SequenceEqual(NameOf(slot)) : ZnodeLayout.IsNamed(cell, name);
    }

    /// <summary>Reads everything about a znode.</summary>
    public void Read(int slot, out ZnodeFields fields, out ReadOnlySpan<byte> name, out ZnodeData data)
    {
        ReadOnlySpan<byte> cell = _cells[Registry[slot]];
        ref readonly ZnodeLayout.Head head = ref ZnodeLayout.HeadOf(cell);
        if (head.IsOutside)
        {
            LargeBody body = BodyOf(cell, head);
            name = body.Name;
            data = new ZnodeData(body.Data.Span, head.IsNull);
        }
        else
        {
            name = cell.Slice(head.Start, head.NameLength);
            data = new ZnodeData(cell.Slice(head.Start + head.NameLength, head.DataLength), head.IsNull);
        }

        ZnodeLayout.Read(cell, out fields);
    }

    public ReadOnlySpan<byte> NameOf(int slot)
    {
        ReadOnlySpan<byte> cell = _cells[Registry[slot]];
        ref readonly ZnodeLayout.Head head = ref ZnodeLayout.HeadOf(cell);
        return head.IsOutside ? BodyOf(cell, head).Name : cell.Slice(head.Start, head.NameLength);
    }

    public ZnodeData DataOf(int slot)
    {
        ReadOnlySpan<byte> cell = _cells[Registry[slot]];
        ref readonly ZnodeLayout.Head head = ref ZnodeLayout.HeadOf(cell);
        return new ZnodeData(
            head.IsOutside ? BodyOf(cell, head).Data.Span
                : cell.Slice(head.Start + head.NameLength, head.DataLength),
            head.IsNull);
    }

    /// <summary>Name and data of a znode whose cell does not contain them; otherwise null.</summary>
    public LargeBody? LargeBodyOf(int slot)
    {
        ReadOnlySpan<byte> cell = _cells[Registry[slot]];
        return ZnodeLayout.IsOutside(cell) ? BodyOf(cell, ZnodeLayout.HeadOf(cell)) : null;
    }

    /// <summary>Adds a znode. Returns its slot.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Add(in ZnodeFields fields, ReadOnlySpan<byte> name, ZnodeData data)
    {
        int slot = Registry.Take();
        long cell = _cells.Take(BytesFor(fields, name, data));
        Registry[slot] = cell;
        Fill(_cells[cell], slot, fields, name, data);
        return slot;
    }

    /// <summary>Puts a znode into a table.</summary>
    public void Place(int slot, int table) => ZnodeLayout.Place(_cells[Registry[slot]], table);

    /// <summary>Changes a znode's fields.</summary>
    public void Write(int slot, in ZnodeFields fields)
    {
        long old = Registry[slot];
        Span<byte> from = _cells[old];
        ZnodeLayout.Head head = ZnodeLayout.HeadOf(from);
        int body = BodyBytesOf(head);
        int start = ZnodeLayout.StartOf(fields);
        if (start == head.Start)
        {
            ZnodeLayout.Write(from, fields, head.Shape);
            return;
        }

        bool stays = CellArena.IsSameClass(head.Start + body, start + body);
        long cell = stays ? old : _cells.Take(start + body);
        Span<byte> to = _cells[cell];
        from.Slice(head.Start, body).CopyTo(to[start..]);
        ZnodeLayout.Begin(to, head);
        ZnodeLayout.Write(to, fields, head.Shape);
        if (!stays)
        {
            Registry[slot] = cell;
            Return(old, head.Start + body);
        }
    }

    /// <summary>Changes a znode's fields and data. The data must not be in this store.</summary>
    public void Write(int slot, in ZnodeFields fields, ZnodeData data)
    {
        long old = Registry[slot];
        Span<byte> from = _cells[old];
        ZnodeLayout.Head head = ZnodeLayout.HeadOf(from);
        Invariant.Check(!head.IsDead);
        if (data.Length == head.DataLength && !head.IsOutside && ZnodeLayout.StartOf(fields) == head.Start)
        {
            // Most writes do not change the length of the data.
            data.Bytes.CopyTo(from[(head.Start + head.NameLength)..]);
            ZnodeLayout.Write(from, fields, ZnodeLayout.ShapeOf(isOutside: false, data.IsNull));
            return;
        }

        ReadOnlySpan<byte> name = NameOf(slot);
        int before = head.Start + BodyBytesOf(head);
        int after = BytesFor(fields, name, data);
        int body = head.IsOutside ? PlaceOf(from, head) : 0;
        bool stays = CellArena.IsSameClass(before, after);
        long cell = stays ? old : _cells.Take(after);
        Fill(_cells[cell], slot, fields, name, data);
        if (body != 0)
        {
            LargeBodyOf(slot)?.PathHash = _bodies[body]!.PathHash;
            _bodies.Remove(body);
        }

        if (!stays)
        {
            Registry[slot] = cell;
            Return(old, before);
        }
    }

    /// <summary>Marks a znode as deleted, or as alive again.</summary>
    public void Mark(int slot, bool isDead) => ZnodeLayout.Mark(_cells[Registry[slot]], isDead);

    /// <summary>Frees the slot and the memory of a dead znode.</summary>
    public void Free(int slot)
    {
        long cell = Registry[slot];
        ReadOnlySpan<byte> bytes = _cells[cell];
        ZnodeLayout.Head head = ZnodeLayout.HeadOf(bytes);
        Invariant.Check(head.IsDead && head.Slot == slot);
        if (head.IsOutside)
        {
            _bodies.Remove(PlaceOf(bytes, head));
        }

        Registry.Free(slot);
        Return(cell, head.Start + BodyBytesOf(head));
    }

    private static bool IsOutside(ReadOnlySpan<byte> name, ZnodeData data) =>
        name.Length > byte.MaxValue || name.Length + data.Length > ZnodeLayout.MaxBodyBytes;

    private static int BodyBytesOf(in ZnodeLayout.Head head) =>
        head.IsOutside ? OutsideBytes : head.NameLength + head.DataLength;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int BytesFor(in ZnodeFields fields, ReadOnlySpan<byte> name, ZnodeData data) =>
        ZnodeLayout.StartOf(fields) + (IsOutside(name, data) ? OutsideBytes : name.Length + data.Length);

    private static int PlaceOf(ReadOnlySpan<byte> cell, in ZnodeLayout.Head head) =>
        MemoryMarshal.Read<int>(cell[head.Start..]);

    private LargeBody BodyOf(ReadOnlySpan<byte> cell, in ZnodeLayout.Head head) => _bodies[PlaceOf(cell, head)]!;

    private ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> data)
    {
        if (Lasting.Span.Overlaps(data, out int start) && data.Length > Lasting.Length / 64 * 63)
        {
            return Lasting.Slice(start, data.Length);
        }

        byte[] copy = GC.AllocateUninitializedArray<byte>(data.Length);
        data.CopyTo(copy);
        return copy;
    }

    // The name may lie in the same cell, so it moves first.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Fill(Span<byte> cell, int slot, in ZnodeFields fields, ReadOnlySpan<byte> name, ZnodeData data)
    {
        int start = ZnodeLayout.StartOf(fields);
        bool isOutside = IsOutside(name, data);
        int nameLength = name.Length;
        if (isOutside)
        {
            LargeBody body = data.Body ?? new LargeBody(name.ToArray(), Keep(data.Bytes));
            MemoryMarshal.Write(cell[start..], _bodies.Add(body));
        }
        else
        {
            name.CopyTo(cell[start..]);
            data.Bytes.CopyTo(cell[(start + nameLength)..]);
        }

        ZnodeLayout.Begin(cell, new ZnodeLayout.Head
        {
            Slot = slot,
            NameLength = (byte)(isOutside ? 0 : nameLength),
            DataLength = (ushort)(isOutside ? 0 : data.Length),
        });
        ZnodeLayout.Write(cell, fields, ZnodeLayout.ShapeOf(isOutside, data.IsNull));
    }

    private void Return(long cell, int bytes)
    {
        if (_cells.Return(cell, bytes))
        {
            Registry[ZnodeLayout.HeadOf(_cells[cell]).Slot] = cell;
        }
    }
}
