using Orleans.Coord.Consensus;

namespace Orleans.Coord.Wal;

/// <summary>
/// The entries after the snapshot in the log of a store's owner, collected while recovery reads the segments. In a
/// group of one, no entry is ever replaced. A restart of the log without a snapshot is a leap of the zxid, and the
/// entries before it still count.
/// </summary>
/// <param name="covered">The index of the newest snapshot; 0 if there is none.</param>
internal sealed class RecoveredEntries(LogIndex covered)
{
    private readonly List<Entry> _entries = [];
    private readonly bool _hasSnapshot = covered != default;
    private LogIndex _last = covered;
    private bool _lacksSome;

    /// <summary>What their batches take in the log.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether the snapshot and these entries hold all of a log that ends at an index.</summary>
    public bool Reach(LogIndex last) => !_lacksSome && _last == last;

    /// <summary>Takes the batch that a reader has just read. Returns false if its entries cannot be read.</summary>
    /// <param name="batch">The batch's header.</param>
    /// <param name="before">Where the log ended before this batch.</param>
    /// <param name="reader">The reader.</param>
    public bool TryAdd(in BatchHeader batch, LogIndex before, BatchReader reader)
    {
        if (batch.ResetTerm is not null && batch.FirstIndex > _last.Next)
        {
            // A log's first leap writes a snapshot. Without this check, a lost one would look like an empty tree.
            _lacksSome |= before != _last || !_hasSnapshot;
            _last = batch.FirstIndex - 1;
        }

        if (batch.Count == 0 || batch.LastIndex <= _last)
        {
            return true;
        }

        LogIndex next = _last.Next;
        _lacksSome |= batch.FirstIndex > next;
        _last = batch.LastIndex;
        Bytes += batch.FramedBytes;
        long budget = long.MaxValue;
        return reader.TryCopyEntries(batch, next, _last, ref budget, _entries);
    }

    /// <summary>Hands the entries over, and forgets them.</summary>
    public Entry[] Take()
    {
        Entry[] taken = [.. _entries];
        _entries.Clear();
        _entries.TrimExcess();
        return taken;
    }
}
