namespace Orleans.Coord.Tree;

/// <summary>The lists that existed when a snapshot began, and that it has not saved yet.</summary>
/// <param name="table">The table, which may change meanwhile.</param>
/// <param name="lastId">The id of the newest list at that time.</param>
internal sealed class UnsavedAcls(AclTable table, long lastId)
{
    // A table may have millions of empty places.
    private const int MostLooks = 256;

    private ChunkedList<AclList> _dropped = new();
    private int _nextPlace;

    public int Count { get; private set; } = table.Count;

    /// <summary>Memory of the lists that the table has dropped meanwhile.</summary>
    public long DroppedBytes { get; private set; }

    /// <summary>The table drops a list.</summary>
    public void Keep(AclList list)
    {
        if (list.Id <= lastId && list.Place >= _nextPlace)
        {
            _dropped.Add(list);
            DroppedBytes += list.Bytes;
        }
    }

    /// <summary>Takes one of them. Returns null if it has found none yet. There must be one left.</summary>
    public AclList? Take()
    {
        AclList? found = _dropped.Count > 0 ? _dropped.RemoveLast() : null;
        DroppedBytes -= found?.Bytes ?? 0;
        for (int looks = 0; found is null && looks < MostLooks; looks++)
        {
            found = table.At(_nextPlace++) is { } list && list.Id <= lastId ? list : null;
        }

        Count -= found is null ? 0 : 1;
        return found;
    }
}
