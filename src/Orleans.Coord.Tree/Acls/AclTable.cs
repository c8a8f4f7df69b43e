namespace Orleans.Coord.Tree;

/// <summary>Keeps one copy of each access control list in use.</summary>
internal sealed class AclTable
{
    // By the hash of their content. Each list keeps that hash, because one write may drop thousands of long lists.
    private readonly Dictionary<int, AclList> _byHash = [];
    private readonly Numbered<AclList> _byPlace = new();
    private readonly List<AclList> _unused = [];
    private long _lastId;

    public AclTable()
    {
        Open = new AclList(++_lastId, AclRules.OpenEncoded);
        Enter(Open);
    }

    /// <summary>The list that allows everything to everybody. It is never dropped.</summary>
    public AclList Open { get; }

    public int Count { get; private set; }

    /// <summary>The bytes that the lists take in memory, roughly.</summary>
    public long Bytes { get; private set; }

    /// <summary>Bytes that the lists take in a snapshot.</summary>
    public long EncodedBytes { get; private set; }

    /// <summary>The list that znodes name by this number.</summary>
    public AclList this[int place] => place == 0 ? Open : _byPlace[place]!;

    /// <summary>The list with this content, if it is in use.</summary>
    public AclList? Find(ReadOnlySpan<byte> encoded)
    {
        AclList? list = _byHash.GetValueOrDefault(BytesComparer.Instance.GetHashCode(encoded));
        while (list is not null && !encoded.SequenceEqual(list.Encoded))
        {
            list = list.Alike;
        }

        return list;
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
            if (list.Users == 0 && !ReferenceEquals(list, Open) && TryRemove(list))
            {
                _byPlace.Remove(list.Place);
                Bytes -= list.Bytes;
                EncodedBytes -= list.Encoded.Length;
            }
        }

        _unused.Clear();
    }

    /// <summary>All lists at this moment. The lists themselves never change.</summary>
    public AclList[] ToArray()
    {
        var all = new AclList[Count];
        int count = 0;
        foreach (AclList first in _byHash.Values)
        {
            for (AclList? list = first; list is not null; list = list.Alike)
            {
                all[count++] = list;
            }
        }

        return all;
    }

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

    private void Enter(AclList list)
    {
        list.Alike = _byHash.GetValueOrDefault(list.ContentHash);
        _byHash[list.ContentHash] = list;
        Count++;
    }

    private bool TryRemove(AclList list)
    {
        AclList? before = null;
        for (AclList? at = _byHash.GetValueOrDefault(list.ContentHash); at != list; (before, at) = (at, at.Alike))
        {
            if (at is null)
            {
                return false;
            }
        }

        if (before is not null)
        {
            before.Alike = list.Alike;
        }
        else if (list.Alike is { } next)
        {
            _byHash[list.ContentHash] = next;
        }
        else
        {
            _byHash.Remove(list.ContentHash);
        }

        list.Alike = null;
        Count--;
        return true;
    }
}
