using System.Numerics;

namespace Orleans.Coord.Tree;

/// <summary>
/// Memory for many small records, in a few large arrays that the garbage collector does not scan. Cells of one size lie
/// side by side without gaps: when one is freed, the last one moves to its place. A cell's first four bytes are its
/// owner's number, which shows whose cell has moved.
/// </summary>
internal sealed class CellArena
{
    /// <summary>The largest cell.</summary>
    public const int MaxCellBytes = 2048;

    /// <summary>Sizes and addresses of cells are multiples of four, so they end in so many zero bits.</summary>
    public const int UnitBits = 2;

    // A cell's address: the number of its page, then its offset there.
    private const int PageBits = 17;
    private const int PageBytes = 1 << PageBits;

    // Up to this size, there is a size class for every four bytes. Above it, there are eight for each doubling.
    private const int EvenBytes = 256;
    private const int EvenBits = 8;
    private const int EvenClasses = EvenBytes >> UnitBits;
    private const int StepBits = 3;
    private const int Classes = EvenClasses + (3 << StepBits) + 1;

    private readonly SizeClass?[] _classes = new SizeClass?[Classes];
    private readonly Stack<int> _freePages = [];
    private byte[]?[] _pages = new byte[]?[4];
    private byte[]? _spare;

    // Address 0 means no cell, so there is no page 0.
    private int _lastPage;

    /// <summary>Bytes of all pages.</summary>
    public long Bytes { get; private set; }

    /// <summary>A cell, and whatever follows it on its page. Valid until the next cell is taken or returned.</summary>
    public Span<byte> this[long cell] => _pages[cell >> PageBits].AsSpan((int)(cell & (PageBytes - 1)));

    /// <summary>Whether records of two lengths take cells of the same size.</summary>
    public static bool IsSameClass(int bytes, int others) => ClassOf(bytes).Number == ClassOf(others).Number;

    /// <summary>Takes a cell. Its content is undefined.</summary>
    public long Take(int bytes)
    {
        Invariant.Check(bytes is > 0 and <= MaxCellBytes);
        (int number, int cellBytes) = ClassOf(bytes);
        SizeClass cells = _classes[number] ??= new SizeClass(cellBytes);
        if (cells.Free == 0)
        {
            Grow(cells);
        }

        cells.Free--;
        long cell = AddressOf(cells.Pages[^1], cells.Used);
        cells.Used += cellBytes;
        return cell;
    }

    /// <summary>
    /// Gives a cell back. Returns true if another cell has moved there: its owner must be told.
    /// </summary>
    public bool Return(long cell, int bytes)
    {
        SizeClass cells = _classes[ClassOf(bytes).Number]!;
        int page = cells.Pages[^1];
        cells.Used -= cells.CellBytes;
        cells.Free++;
        long last = AddressOf(page, cells.Used);
        bool moves = last != cell;
        if (moves)
        {
            this[last][..cells.CellBytes].CopyTo(this[cell]);
        }

        if (cells.Used == 0)
        {
            Release(cells, page);
        }

        return moves;
    }

    private static (int Number, int Bytes) ClassOf(int bytes)
    {
        if (bytes <= EvenBytes)
        {
            int units = (bytes + (1 << UnitBits) - 1) >> UnitBits;
            return (units, units << UnitBits);
        }

        int top = BitOperations.Log2((uint)(bytes - 1));
        int step = (bytes - 1) >> (top - StepBits);
        int number = EvenClasses + ((top - EvenBits) << StepBits) + (step & ((1 << StepBits) - 1)) + 1;
        return (number, (step + 1) << (top - StepBits));
    }

    private static long AddressOf(int page, int offset) => ((long)page << PageBits) | (uint)offset;

    // The first page of a class begins small, so that a small tree takes little memory.
    private void Grow(SizeClass cells)
    {
        const int FirstCells = 4;
        int most = PageBytes / cells.CellBytes;
        if (cells.Pages.Count == 1 && cells.Capacity < most)
        {
            int capacity = Math.Min(most, cells.Capacity * 2);
            ref byte[]? page = ref _pages[cells.Pages[0]];
            Bytes -= page!.Length;
            Array.Resize(ref page, capacity == most ? PageBytes : capacity * cells.CellBytes);
            Bytes += page.Length;
            cells.Free = capacity - cells.Capacity;
            cells.Capacity = capacity;
            return;
        }

        cells.Capacity = cells.Pages.Count == 0 ? Math.Min(FirstCells, most) : most;
        cells.Pages.Add(NewPage(cells.Capacity == most ? PageBytes : cells.Capacity * cells.CellBytes));
        cells.Free = cells.Capacity;
        cells.Used = 0;
    }

    private int NewPage(int bytes)
    {
        if (!_freePages.TryPop(out int page))
        {
            page = ++_lastPage;
            if (page == _pages.Length)
            {
                Array.Resize(ref _pages, page * 2);
            }
        }

        bool fits = bytes == PageBytes && _spare is not null;
        _pages[page] = fits ? _spare : GC.AllocateUninitializedArray<byte>(bytes);
        _spare = fits ? null : _spare;
        Bytes += bytes;
        return page;
    }

    // One empty page is kept, so that taking and returning one cell again and again does not allocate a page each time.
    private void Release(SizeClass cells, int page)
    {
        byte[] empty = _pages[page]!;
        Bytes -= empty.Length;
        _spare = empty.Length == PageBytes ? empty : _spare;
        _pages[page] = null;
        _freePages.Push(page);
        cells.Pages.RemoveAt(cells.Pages.Count - 1);
        cells.Capacity = PageBytes / cells.CellBytes;
        cells.Used = cells.Pages.Count == 0 ? 0 : cells.Capacity * cells.CellBytes;
        cells.Free = 0;
    }

    /// <summary>Cells of one size. All pages but the last are full.</summary>
    private sealed class SizeClass(int cellBytes)
    {
        public int CellBytes { get; } = cellBytes;

        public List<int> Pages { get; } = [];

        /// <summary>Cells that the last page can hold.</summary>
        public int Capacity { get; set; }

        /// <summary>Bytes that are taken on the last page.</summary>
        public int Used { get; set; }

        /// <summary>Cells that are free on the last page.</summary>
        public int Free { get; set; }
    }
}
