namespace Orleans.Coord.Tree;

/// <summary>Enumerates a znode's children. None may be created or deleted meanwhile.</summary>
/// <param name="store">Where the znodes are.</param>
/// <param name="table">The table of the children; null for none.</param>
/// <param name="bucket">A single bucket to enumerate instead of a table.</param>
internal readonly struct ChildList(ZnodeStore store, ChildTable? table, ChildBucket? bucket = null)
{
    public Enumerator GetEnumerator() => new(store, table, bucket);

    /// <summary>Walks through the places of each bucket.</summary>
    internal ref struct Enumerator(ZnodeStore store, ChildTable? table, ChildBucket? bucket)
    {
        private ChildBucket? _bucket = bucket;
        private ReadOnlySpan<int> _places;
        private int _next;
        private int _part;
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

                if (_part < _bucket?.Parts)
                {
                    _places = _bucket.Part(_part++).Span;
                    _at = 0;
                }
                else if (table is null || _next == table.Places)
                {
                    return false;
                }
                else if (table[_next++] is var next && !ReferenceEquals(next, _bucket))
                {
                    (_bucket, _part) = (next, 0);
                }
            }
        }
    }
}
