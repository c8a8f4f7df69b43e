using System.Numerics;

namespace Orleans.Coord.Tree;

/// <summary>
/// Keeps one copy of each access control list in use. Each znode may have its own list. So the table grows by one
/// chain at a time (linear hashing; Litwin 1980).
/// </summary>
internal sealed class AclTable
{
    private const int NoPlace = -1;

    private readonly Numbered<AclList> _byPlace = new();
    private readonly List<AclList> _unused = [];

    // By the hash of their content. Each list keeps that hash, because one write may drop thousands of long lists.
    // Chains consist of places, because scattered references to new lists would slow the garbage collector.
    private ChunkedList<int> _chains = new();
    private UnsavedAcls? _unsaved;
    private long _lastId;

    public AclTable()
    {
        _chains.Add(NoPlace);
        Open = new AclList(++_lastId, AclRules.OpenEncoded);
        Enter(Open);
    }

    /// <summary>The list that allows everything to everybody. It is never dropped.</summary>
    public AclList Open { get; }

    public int Count => 1 + _byPlace.Count;

    /// <summary>The bytes that the lists take in memory, roughly.</summary>
    public long Bytes { get; private set; }

    /// <summary>Bytes that the lists take in a snapshot.</summary>
    public long EncodedBytes { get; private set; }

    /// <summary>The list that znodes name by this number.</summary>
    public AclList this[int place] => At(place)!;

    /// <summary>The same, or null if the number is free now.</summary>
    public AclList? At(int place) => place == 0 ? Open : _byPlace[place];

    /// <summary>The list with this content, if it is in use.</summary>
    public AclList? Find(ReadOnlySpan<byte> encoded)
    {
        int hash = BytesComparer.Instance.GetHashCode(encoded);
        for (int place = ChainOf(hash); place != NoPlace; place = this[place].Next)
        {
            if (this[place].ContentHash == hash && encoded.SequenceEqual(this[place].Encoded))
            {
                return this[place];
            }
        }

        return null;
    }

    /// <summary>
    /// The list with this content. If no znode uses it, it stays until the next <see cref="DropUnused"/>.
    /// </summary>
    public AclList Intern(ReadOnlySpan<byte> encoded) => Find(encoded) ?? Add(++_lastId, encoded);

    public static void Acquire(AclList list)
    {
        Invariant.Check(list.Users >= 0);
        list.Users = checked(list.Users + 1);
    }

    public void Release(AclList list)
    {
        Invariant.Check(list.Users > 0);
        list.Users--;
        if (list.Users == 0)
        {
            _unused.Add(list);
        }
    }

    /// <summary>Drops the lists without users. Called between commands, never where an undo may follow.</summary>
    public void DropUnused()
    {
        if (_unused.Count == 0)
        {
            return;
        }

        foreach (AclList list in _unused)
        {
            // A list that was released more than once appears more than once.
            if (list.Users == 0 && !ReferenceEquals(list, Open) && ReferenceEquals(list, At(list.Place)))
            {
                Unlink(list);
                _unsaved?.Keep(list);
                _byPlace.Remove(list.Place);
                Bytes -= list.Bytes;
                EncodedBytes -= list.Encoded.Length;
            }
        }

        _unused.Clear();
    }

    /// <summary>Returns all lists of this moment, without a copy. The lists themselves never change.</summary>
    public UnsavedAcls BeginSnapshot() => _unsaved = new(this, _lastId);

    public void EndSnapshot() => _unsaved = null;

    /// <summary>
    /// At restore: adds a list under its old id. Returns null if that id or that content exists already.
    /// </summary>
    public AclList? Restore(long id, ReadOnlySpan<byte> encoded)
    {
        if (id == Open.Id && encoded.SequenceEqual(Open.Encoded))
        {
            return Open;
        }

        if (id <= Open.Id || Find(encoded) is not null)
        {
            return null;
        }

        _lastId = Math.Max(_lastId, id);
        return Add(id, encoded);
    }

    private AclList Add(long id, ReadOnlySpan<byte> encoded)
    {
        var list = new AclList(id, encoded.ToArray(), _byPlace.NextNumber);
        _byPlace.Add(list);
        Enter(list);
        _unused.Add(list);
        Bytes += list.Bytes;
        EncodedBytes += list.Encoded.Length;
        return list;
    }

    private ref int ChainOf(int hash)
    {
        int mask = (int)BitOperations.RoundUpToPowerOf2((uint)_chains.Count) - 1;
        return ref _chains[(hash & mask) < _chains.Count ? hash & mask : hash & (mask >> 1)];
    }

    private void Enter(AclList list)
    {
        Link(list);
        if (Count <= _chains.Count)
        {
            return;
        }

        // The new chain takes about half of the lists of one old chain.
        int old = _chains.Count - (1 << BitOperations.Log2((uint)_chains.Count));
        int next = _chains[old];
        _chains[old] = NoPlace;
        _chains.Add(NoPlace);
        while (next != NoPlace)
        {
            AclList moved = this[next];
            next = moved.Next;
            Link(moved);
        }
    }

    private void Link(AclList list)
    {
        ref int first = ref ChainOf(list.ContentHash);
        (list.Next, first) = (first, list.Place);
    }

    private void Unlink(AclList list)
    {
        ref int first = ref ChainOf(list.ContentHash);
        if (first == list.Place)
        {
            first = list.Next;
            return;
        }

        AclList before = this[first];
        while (before.Next != list.Place)
        {
            before = this[before.Next];
        }

        before.Next = list.Next;
    }
}
