namespace Orleans.Coord.Tree;

/// <summary>
/// Some of a znode's children, by slot. It is a hash table with open addressing and linear probing, at most three
/// quarters full. A removal shifts back what follows, so there are no tombstones. If the table is full, or has many
/// children with nearly the same hash, a new child goes into a search tree: the overflow.
/// <para>
/// A child's record may be anywhere in memory, and the processor waits long for it. So the bucket keeps the last bits
/// of each child's hash, and a look-up reads only the record of the child that it wants.
/// </para>
/// </summary>
internal class ChildBucket
{
    /// <summary>The most children in the hash table. No lookup and no removal scans more.</summary>
    public const int MaxCount = 192;

    // A larger bucket is never split, because that would take too long.
    private const int MaxSplitCount = 1024;

    private const int MinCapacity = 4;

    // Only a client that chooses its names by their hashes gets so many with the same mark.
    private const int MaxAlike = 6;

    // A bucket that has become this empty shrinks, so that a few children neither keep nor scan many places.
    private const int ShrinkBelow = 8;

    // An empty bucket has one place that is never filled, so that a look-up need not ask whether there are any places.
    private static readonly int[] _none = new int[1];
    private static readonly ushort[] _noMarks = new ushort[1];

    // Each place contains a slot plus one, because 0 means empty.
    private int[] _places = _none;

    // The last bits of the hash of the child at each place. They decide its preferred place.
    private ushort[] _marks = _noMarks;

    // Null while it is empty.
    private PlacesByName? _overflow;

    // Whether a running list reads the places. If so, a change of the children works on a copy.
    private bool _isListed;

    /// <summary>Number of children here.</summary>
    public int Held { get; private set; }

    /// <summary>Into how many parts the places are divided: the hash table, and those of the overflow.</summary>
    public int Parts => 1 + (_overflow?.Places.Parts ?? 0);

    /// <summary>Whether the next child should go to another bucket, if possible.</summary>
    public bool IsFull => Held is >= MaxCount and <= MaxSplitCount;

    /// <summary>Number of children in the search tree.</summary>
    public int Overflowed => _overflow?.Count ?? 0;

    /// <summary>The bytes that the next removal has to copy for a list.</summary>
    public int BytesToCopy => _isListed ? _places.Length * sizeof(int) : 0;

    /// <summary>Some of the places, for lists: a child's slot plus one, or 0.</summary>
    public ReadOnlyMemory<int> Part(int number) => number == 0 ? _places : _overflow!.Places.Part(number - 1);

    /// <summary>From now on, what <see cref="Part"/> has returned never changes.</summary>
    public void Hold()
    {
        _isListed = true;
        _overflow?.Places.Hold();
    }

    /// <summary>Finds a child by name and path hash; −1 if there is none.</summary>
    public int Look(ReadOnlySpan<byte> name, ulong pathHash, ChildNames names)
    {
        int[] places = _places;
        ushort[] marks = _marks;
        int mask = marks.Length - 1;
        int at = (int)pathHash & mask;
        while (places[at] is > 0 and int child)
        {
            if (marks[at] == (ushort)pathHash && names.IsNamed(child - 1, name))
            {
                return child - 1;
            }

            at = (at + 1) & mask;
        }

        return _overflow?.Find(name, pathHash) is >= 0 and int place ? _overflow.Places[place] - 1 : -1;
    }

    /// <summary>Whether a child may have this path hash. Reads no child's record.</summary>
    public bool MayHave(ulong pathHash) => _overflow is not null || Guess(pathHash) >= 0;

    /// <summary>
    /// The first child that may have this path hash; −1 if there is none. Reads no child's record, and does not
    /// look into the overflow.
    /// </summary>
    public int Guess(ulong pathHash)
    {
        int mask = _marks.Length - 1;
        int at = (int)pathHash & mask;
        while (_places[at] != 0 && _marks[at] != (ushort)pathHash)
        {
            at = (at + 1) & mask;
        }

        return _places[at] - 1;
    }

    /// <summary>Reads the places where <see cref="Guess"/> begins, for <see cref="Prefetch"/>.</summary>
    public int Touch(ulong pathHash) =>
        _places[(int)pathHash & (_marks.Length - 1)] + _marks[(int)pathHash & (_marks.Length - 1)];

    /// <summary>Makes space for a number of children at once.</summary>
    public void MakeRoom(int count)
    {
        if (count <= _marks.Length / 4 * 3)
        {
            return;
        }

        int capacity = MinCapacity;
        while (capacity / 4 * 3 < count)
        {
            capacity *= 2;
        }

        Resize(capacity);
    }

    /// <summary>Adds a child that is not there yet.</summary>
    public void Put(int slot, ulong pathHash, ChildNames names)
    {
        int hashed = Held - Overflowed;
        if (hashed == MaxCount || CountAlike((ushort)pathHash) == MaxAlike)
        {
            (_overflow ??= new PlacesByName(names)).Add(slot, pathHash);
        }
        else
        {
            MakeRoom(hashed + 1);
            LeaveToList();
            Place(slot + 1, (ushort)pathHash);
        }

        Held++;
        Invariant.Check(Held - Overflowed < _marks.Length);
    }

    /// <summary>Removes a child that is there.</summary>
    public void Take(int slot, ulong pathHash)
    {
        Invariant.Check(Held > 0);
        LeaveToList();
        if (!TryTakePlaced(slot + 1, pathHash))
        {
            Invariant.Check(_overflow is not null);
            _overflow.Remove(slot, pathHash);
            _overflow = _overflow.Count == 0 ? null : _overflow;
        }

        Held--;
        if (Held == 0)
        {
            Clear();
        }
        else if (Held <= MaxAlike && _overflow is not null)
        {
            EmptyOverflow(_overflow);
        }
        else if (IsSparse(Held - Overflowed, _marks.Length))
        {
            Resize(_marks.Length / 4);
        }
    }

    /// <summary>Forgets its children.</summary>
    public void Clear()
    {
        _places = _none;
        _marks = _noMarks;
        _overflow = null;
        _isListed = false;
        Held = 0;
    }

    private static bool IsSparse(int count, int places) => places > ShrinkBelow && count < places / ShrinkBelow;

    private void LeaveToList()
    {
        if (_isListed)
        {
            _places = [.. _places];
            _isListed = false;
        }
    }

    // Counts the children with this mark. A look-up reads each one's record.
    private int CountAlike(ushort mark)
    {
        int mask = _marks.Length - 1;
        int count = 0;
        for (int at = mark & mask; _places[at] != 0; at = (at + 1) & mask)
        {
            count += _marks[at] == mark ? 1 : 0;
        }

        return count;
    }

    private void Place(int child, ushort mark)
    {
        int mask = _marks.Length - 1;
        int at = mark & mask;
        while (_places[at] != 0)
        {
            at = (at + 1) & mask;
        }

        _places[at] = child;
        _marks[at] = mark;
    }

    private bool TryTakePlaced(int child, ulong pathHash)
    {
        int mask = _marks.Length - 1;
        int hole = (int)pathHash & mask;
        while (_places[hole] != child)
        {
            if (_places[hole] == 0)
            {
                return false;
            }

            hole = (hole + 1) & mask;
        }

        for (int i = (hole + 1) & mask; _places[i] is > 0 and int next; i = (i + 1) & mask)
        {
            // It may fill the hole only if its preferred place is not between the hole and its present place.
            int home = _marks[i] & mask;
            if (((i - home) & mask) >= ((i - hole) & mask))
            {
                _places[hole] = next;
                _marks[hole] = _marks[i];
                hole = i;
            }
        }

        _places[hole] = 0;
        return true;
    }

    // A search tree takes more memory than so few children count for.
    private void EmptyOverflow(PlacesByName overflow)
    {
        MakeRoom(Held);
        foreach ((int slot, ulong pathHash) in overflow.All)
        {
            Place(slot + 1, (ushort)pathHash);
        }

        _overflow = null;
    }

    private void Resize(int capacity)
    {
        int[] places = _places;
        ushort[] marks = _marks;
        _places = new int[capacity];
        _marks = new ushort[capacity];
        _isListed = false;
        for (int i = 0; i < marks.Length; i++)
        {
            if (places[i] != 0)
            {
                Place(places[i], marks[i]);
            }
        }
    }
}
