namespace Orleans.Coord.Tree;

/// <summary>Enumerates a znode's children. None may be created or deleted meanwhile.</summary>
internal readonly struct ChildList(ZnodeStore store, ChildTable? table)
{
    public Enumerator GetEnumerator() => new(store, table);

    /// <summary>Walks through the places of each bucket.</summary>
    internal ref struct Enumerator(ZnodeStore store, ChildTable? table)
    {
        private ChildBucket? _bucket;
        private ReadOnlySpan<int> _places;
        private int _next;
        private int _at;

        public Znode Current { get; private set; }

        public bool MoveNext()
        {
            while (true)
            {
                while (_at < _places.Length)
                {
                    if (_places[_at++] is > 0 and int child)
                    {
                        Current = new Znode(store, child - 1);
                        return true;
                    }
                }

                if (table is null || _next == table.Places)
                {
                    return false;
                }

                ChildBucket next = table[_next++];
                _places = ReferenceEquals(next, _bucket) ? default : next.Filled.Span;
                _bucket = next;
                _at = 0;
            }
        }
    }
}
