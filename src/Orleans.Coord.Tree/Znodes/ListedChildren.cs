namespace Orleans.Coord.Tree;

/// <summary>
/// The children that a znode had when a list began. The tree may change while the list is read. The table then works on
/// a copy of its places, and keeps a copy of each deleted child, because another znode may soon get its slot.
/// </summary>
internal sealed class ListedChildren
{
    private const int BytesPerBucket = 16;
    private const int BytesPerTable = 200;
    private const int PlacesPerLook = 32;

    private ReadOnlyMemory<int>[] _buckets = [];
    private long _placesLeft;
    private long _steps;
    private ZnodeStore? _store;
    private ChildTable? _table;
    private DepartedChildren? _departed;
    private int _count;
    private int _bucket;
    private int _place;

    /// <summary>The session that reads it.</summary>
    public long SessionId { get; init; }

    /// <summary>How many children had departed when the list began.</summary>
    public long Since { get; set; }

    /// <summary>When the list began; see <see cref="Departures.NowMs"/>.</summary>
    public long BegunMs { get; set; }

    /// <summary>Its place among the unfinished lists of its folder.</summary>
    public LinkedListNode<ListedChildren> Place => field ??= new(this);

    /// <summary>The most memory that this list can keep alive, with the tables of the folders above it.</summary>
    public long HeldBytes =>
        (_placesLeft * sizeof(int)) + ((long)_buckets.Length * BytesPerBucket) + ((_table?.Depth ?? 0) * BytesPerTable);

    /// <summary>What all searches for deleted children have cost, in the units of <see cref="ReadWork"/>.</summary>
    public long Work => 2 * ReadWork.Visit * _steps;

    /// <summary>A child that <see cref="Next"/> has returned.</summary>
    public ListedChild this[int slot] => new(new Znode(_store!, slot), _departed?.Find(slot, Since, ref _steps));

    /// <summary>Begins with a znode's children.</summary>
    /// <returns>The work, in looks at a bucket.</returns>
    public int Begin(Znode node)
    {
        End();
        _store = node.Store;
        _table = node.ChildTable;
        ChildBucket? last = null;
        for (int place = 0; place < (_table?.Places ?? 0); place++)
        {
            ChildBucket bucket = _table![place];
            for (int part = 0; part < bucket.Parts && !ReferenceEquals(bucket, last); part++)
            {
                if (_count == _buckets.Length)
                {
                    Array.Resize(ref _buckets, Math.Max(1, 2 * _count));
                }

                _buckets[_count] = bucket.Part(part);
                _placesLeft += _buckets[_count++].Length;
            }

            last = bucket;
        }

        // Chosen names can give a table many places for few buckets.
        return _count + ((_table?.Places ?? 0) / PlacesPerLook);
    }

    /// <summary>The next child's slot; −1 after the last.</summary>
    public int Next()
    {
        for (; _bucket < _count; _bucket++, _place = 0)
        {
            ReadOnlySpan<int> places = _buckets[_bucket].Span;
            while (_place < places.Length)
            {
                if (places[_place++] is > 0 and int child)
                {
                    return child - 1;
                }
            }

            _placesLeft -= places.Length;
            _buckets[_bucket] = default;
        }

        return -1;
    }

    /// <summary>Entries will be applied before the list is used again.</summary>
    public void Keep()
    {
        if (_departed is null && _table is not null)
        {
            // No entry was applied since the list began. A list that never pauses needs no copies.
            for (int place = 0; place < _table.Places; place++)
            {
                _table[place].Hold();
            }

            _departed = _table.Departed ??= new DepartedChildren(_store!.Departures);
            _departed.Begin(this);
        }
    }

    /// <summary>The list is not needed any more.</summary>
    public void End()
    {
        if (_departed?.End(this) == true)
        {
            _table!.Departed = null;
        }

        _departed = null;
        _table = null;
        Array.Clear(_buckets, _bucket, _count - _bucket);
        _placesLeft = 0;
        _count = _bucket = _place = 0;
    }
}

/// <summary>A child in a list, as it is now, or as it was when it was deleted.</summary>
internal readonly struct ListedChild(Znode child, DepartedZnode? departed)
{
    public ReadOnlySpan<byte> Name => departed is null ? child.Name : departed.Name;

    public ZnodeFields Fields => departed?.Fields ?? child.Fields;

    public AclList Acl => departed?.Acl ?? child.Acl;

    public ZnodeData Data => departed is null ? child.Data : departed.Data;

    public bool HasChildren => departed is null && child.ChildCount > 0;

    public Stat ToStat() => departed?.Fields.ToStat(departed.Data.Length, childCount: 0) ?? child.ToStat();
}
