namespace Orleans.Coord.Tree;

/// <summary>
/// Some of a znode's children, by slot. It is a hash table with open addressing and linear probing, at most three
/// quarters full. A removal shifts back what follows, so there are no tombstones. A bucket with more than
/// <see cref="MaxCount"/> children, or with many that have nearly the same hash, keeps them in a search tree
/// instead. Each operation then takes time in proportion to the logarithm of their number.
/// <para>
/// A child's record may be anywhere in memory, and the processor waits long for it. So the bucket keeps the last bits
/// of each child's hash, and a look-up reads only the record of the child that it wants.
/// </para>
/// </summary>
internal class ChildBucket
{
    /// <summary>The most children in one bucket. No lookup and no removal scans more.</summary>
    public const int MaxCount = 192;

    private const int MinCapacity = 4;

    // Only a client that chooses its names by their hashes gets so many with the same mark.
    private const int MaxAlike = 6;

    // A bucket that has become this empty shrinks, so that listing a few children never costs a pass over many places.
    private const int ShrinkBelow = 16;

    // An empty bucket has one place that is never filled, so that a look-up need not ask whether there are any places.
    private static readonly int[] _none = new int[1];
    private static readonly ushort[] _noMarks = new ushort[1];

    // Each place contains a slot plus one, because 0 means empty.
    private int[] _places = _none;

    // The last bits of the hash of the child at each place. They decide its preferred place.
    private ushort[] _marks = _noMarks;

    // Only in an ordered bucket.
    private PlacesByName? _placeOf;

    // Whether a running list reads the places. If so, a change of the children works on a copy.
    private bool _isListed;

    /// <summary>Number of children here.</summary>
    public int Held { get; private set; }

    /// <summary>The places, for lists: a child's slot plus one, or 0.</summary>
    public ReadOnlyMemory<int> Filled => _placeOf is null ? _places : _places.AsMemory(0, Held);

    /// <summary>Whether the next child should go to another bucket, if possible.</summary>
    public bool IsFull => Held == MaxCount;

    /// <summary>Whether it keeps its children in a search tree.</summary>
    public bool IsOrdered => _placeOf is not null;

    /// <summary>The bytes that the next removal has to copy for a list.</summary>
    public int BytesToCopy => _isListed ? _places.Length * sizeof(int) : 0;

    /// <summary>From now on, <see cref="Filled"/> as it is now never changes.</summary>
    public void Hold() => _isListed = true;

    /// <summary>Finds a child by name and path hash; −1 if there is none.</summary>
    public int Look(ReadOnlySpan<byte> name, ulong pathHash, ChildNames names)
    {
        int[] places = _places;
        ushort[] marks = _marks;
        if (_placeOf is not null)
        {
            return _placeOf.Find(name, pathHash) is >= 0 and int place ? places[place] - 1 : -1;
        }

        int mask = places.Length - 1;
        int at = (int)pathHash & mask;
        while (places[at] is > 0 and int child)
        {
            if (marks[at] == (ushort)pathHash && names.IsNamed(child - 1, name))
            {
                return child - 1;
            }

            at = (at + 1) & mask;
        }

        return -1;
    }

    /// <summary>Whether a child may have this path hash. Reads no child's record.</summary>
    public bool MayHave(ulong pathHash) => _placeOf is not null || Guess(pathHash) >= 0;

    /// <summary>
    /// The first child that may have this path hash; −1 if there is none. Reads no child's record. An ordered bucket
    /// cannot tell, and returns −1.
    /// </summary>
    public int Guess(ulong pathHash)
    {
        if (_placeOf is not null)
        {
            return -1;
        }

        int mask = _places.Length - 1;
        int at = (int)pathHash & mask;
        while (_places[at] != 0 && _marks[at] != (ushort)pathHash)
        {
            at = (at + 1) & mask;
        }

        return _places[at] - 1;
    }

    /// <summary>Reads the places where <see cref="Guess"/> begins, for <see cref="Prefetch"/>.</summary>
    public int Touch(ulong pathHash) =>
        _places[(int)pathHash & (_places.Length - 1)] + _marks[(int)pathHash & (_marks.Length - 1)];

    /// <summary>Makes space for a number of children at once.</summary>
    public void MakeRoom(int count)
    {
        if (count <= _places.Length / 4 * 3)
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
        if (_placeOf is null && (IsFull || CountAlike((ushort)pathHash) == MaxAlike))
        {
            Order(names);
        }

        MakeRoom(Held + 1);
        if (_placeOf is null)
        {
            LeaveToList();
            Place(slot + 1, (ushort)pathHash);
        }
        else
        {
            // A list does not look at the places after its last one.
            _places[_placeOf.Add(slot, pathHash)] = slot + 1;
        }

        Held++;
        Invariant.Check(Held < _places.Length);
    }

    /// <summary>Removes a child that is there.</summary>
    public void Take(int slot, ulong pathHash)
    {
        Invariant.Check(Held > 0);
        LeaveToList();
        if (_placeOf is null)
        {
            TakePlaced(slot + 1, pathHash);
        }
        else
        {
            TakeOrdered(_placeOf, slot + 1, pathHash);
        }

        if (_places.Length > MinCapacity * ShrinkBelow && Held < _places.Length / ShrinkBelow)
        {
            Resize(_places.Length / 4);
        }
    }

    /// <summary>Forgets its children.</summary>
    public void Clear()
    {
        _places = _none;
        _marks = _noMarks;
        _placeOf = null;
        _isListed = false;
        Held = 0;
    }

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
        int mask = _places.Length - 1;
        int count = 0;
        for (int at = mark & mask; _places[at] != 0; at = (at + 1) & mask)
        {
            count += _marks[at] == mark ? 1 : 0;
        }

        return count;
    }

    private void Place(int child, ushort mark)
    {
        int mask = _places.Length - 1;
        int at = mark & mask;
        while (_places[at] != 0)
        {
            at = (at + 1) & mask;
        }

        _places[at] = child;
        _marks[at] = mark;
    }

    private void TakePlaced(int child, ulong pathHash)
    {
        int mask = _places.Length - 1;
        int hole = (int)pathHash & mask;
        while (_places[hole] != child)
        {
            Invariant.Check(_places[hole] != 0);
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
        Held--;
    }

    private void TakeOrdered(PlacesByName placeOf, int child, ulong pathHash)
    {
        int hole = placeOf.Remove(child - 1, pathHash);
        Invariant.Check(_places[hole] == child);
        Held--;
        _places[hole] = _places[Held];
        _places[Held] = 0;
    }

    private void Resize(int capacity)
    {
        _isListed = false;
        if (_placeOf is not null)
        {
            Array.Resize(ref _places, capacity);
            return;
        }

        int[] places = _places;
        ushort[] marks = _marks;
        _places = new int[capacity];
        _marks = new ushort[capacity];
        for (int i = 0; i < places.Length; i++)
        {
            if (places[i] != 0)
            {
                Place(places[i], marks[i]);
            }
        }
    }

    private void Order(ChildNames names)
    {
        _placeOf = new PlacesByName(names);
        int[] places = new int[_places.Length];
        foreach (int child in _places)
        {
            if (child != 0)
            {
                places[_placeOf.Add(child - 1, names.HashOf(child - 1))] = child;
            }
        }

        _places = places;
        _marks = _noMarks;
        _isListed = false;
    }
}
