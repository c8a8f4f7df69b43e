namespace Orleans.Coord.Tree;

/// <summary>Undoes a multi that failed half-way, by taking back its changes in reverse order.</summary>
internal sealed partial class ZnodeTree
{
    private readonly List<UndoEntry> _undoEntries = [];
    private List<UndoEntry>? _undo;
    private ulong _digestBefore;

    /// <summary>From now on changes can be undone. Access control lists must not be set meanwhile.</summary>
    public void BeginUndoable()
    {
        Invariant.Check(_undo is null && _undoEntries.Count == 0);
        _undo = _undoEntries;
        _digestBefore = Digest;
    }

    /// <summary>Keeps the changes.</summary>
    public void Commit()
    {
        Invariant.Check(_undo is not null);
        EndUndoable();
    }

    /// <summary>Takes all changes since <see cref="BeginUndoable"/> back.</summary>
    public void Rollback()
    {
        Invariant.Check(_undo is not null);
        for (int i = _undoEntries.Count - 1; i >= 0; i--)
        {
            Undo(_undoEntries[i]);
        }

        EndUndoable();
        Invariant.Check(Digest == _digestBefore);
    }

    private void EndUndoable()
    {
        // Enough for the largest write. New lists of this size would cause full garbage collections.
        const int KeepEntries = 32 * 1024;
        _undo = null;
        _undoEntries.Clear();
        if (_undoEntries.Capacity > KeepEntries)
        {
            _undoEntries.Capacity = KeepEntries;
        }
    }

    private void Undo(in UndoEntry entry)
    {
        // Everything that changes here has changed before, so a running snapshot has its copy already.
        Znode node = entry.Node;
        switch (entry.Kind)
        {
            case UndoKind.Create:
                Unlink(node);
                SetFields(entry.Parent, entry.Parent.Fields with { CreatedChildren = entry.Count, Pzxid = entry.Zxid });
                break;
            case UndoKind.Delete:
                _store.Mark(node.Slot, isDead: false);
                _store.Registry.Revive();
                Link(node);
                SetPzxid(entry.Parent, entry.Zxid);
                break;
            default:
                ZnodeData data = entry.Data is LargeBody body ? new ZnodeData(body) : (byte[]?)entry.Data;
                SetDataAndStat(node, data, entry.Count, new Change(entry.Zxid, entry.Time));
                break;
        }
    }
}

/// <summary>What an <see cref="UndoEntry"/> takes back.</summary>
internal enum UndoKind : byte
{
    Create,
    Delete,
    SetData,
}

/// <summary>
/// What one change overwrote: of the znode (data written), or of its parent (created, deleted). The data is a copy of
/// the bytes, or the <see cref="LargeBody"/> itself: a short request must not cost a copy of a megabyte.
/// </summary>
internal readonly record struct UndoEntry(
    UndoKind Kind, Znode Parent, Znode Node, object? Data, int Count, long Zxid, long Time)
{
    public static UndoEntry OfCreate(Znode parent, Znode node)
    {
        ZnodeFields fields = parent.Fields;
        return new(UndoKind.Create, parent, node, null, fields.CreatedChildren, fields.Pzxid, 0);
    }

    public static UndoEntry OfDelete(Znode parent, Znode node) =>
        new(UndoKind.Delete, parent, node, null, 0, parent.Fields.Pzxid, 0);

    public static UndoEntry OfSetData(Znode node)
    {
        ZnodeFields fields = node.Fields;
        object? data = node.Data.Length > ZnodeLayout.MaxBodyBytes
            ? node.Store.LargeBodyOf(node.Slot) : node.Data.ToArray();
        return new(UndoKind.SetData, node, node, data, fields.Version, fields.Mzxid, fields.Mtime);
    }
}
