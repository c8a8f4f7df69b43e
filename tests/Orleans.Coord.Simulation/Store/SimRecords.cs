using System.Globalization;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>The store of records that all silos share. It loses no write, and watches who writes the head.</summary>
internal sealed class SimRecords(SimScheduler scheduler)
{
    private readonly Dictionary<string, StoredRecord> _records = [];
    private long _etags;
    private long _headChangedUs;

    /// <summary>What the head says now; null if there is none.</summary>
    public SeenHead? Head { get; private set; }

    public StoredRecord? Read(string name) => _records.TryGetValue(name, out StoredRecord record) ? record : null;

    /// <summary>The head, in whichever record it is.</summary>
    public StoredRecord? ReadHead()
    {
        try
        {
            return MovingHead.ReadAsync(name => Task.FromResult(Read(name))).GetAwaiter().GetResult();
        }
        catch (DiskException e)
        {
            SimViolationException.Unless(false, "storage", $"the head is lost: {e.Message}");
            throw;
        }
    }

    public void Delete(string name) => _records.Remove(name);

    /// <summary>Loses all records.</summary>
    public void Clear()
    {
        _records.Clear();
        Head = null;
    }

    /// <summary>Returns what brings the present state back.</summary>
    public Action Remember()
    {
        (KeyValuePair<string, StoredRecord>[] records, SeenHead? head) = ([.. _records], Head);
        return () =>
        {
            _records.Clear();
            Array.ForEach(records, record => _records.Add(record.Key, record.Value));
            Head = head;
        };
    }

    /// <summary>Returns the new etag; null for a conflict.</summary>
    public string? TryWrite(string name, ReadOnlyMemory<byte> bytes, string? etag)
    {
        if (Read(name)?.Etag != etag)
        {
            return null;
        }

        string next = (++_etags).ToString(CultureInfo.InvariantCulture);
        _records[name] = new StoredRecord(bytes.ToArray(), next);
        if (name.StartsWith(RecordDisk.HeadName, StringComparison.Ordinal) && ReadHead() is { } found)
        {
            HeadRecord head = HeadRecord.Peek(found.Bytes);
            Check(new SeenHead(new HeadMark(head.Epoch, head.Sequence), OwnerNote.Parse(head.Owner)!));
        }

        return next;
    }

    // A missing fence is left to the checks of what the silos acknowledge.
    private void Check(SeenHead next)
    {
        long quietMs = (scheduler.NowUs - _headChangedUs) / 1000;
        if (Head is ({ } mark, { IsReleased: false } last) && last.Silo != next.Note.Silo
            && next.Mark == new HeadMark(mark.Epoch + 1, mark.Sequence + 1))
        {
            SimViolationException.Unless(
                quietMs >= Ownership.PatienceMs - 1, "living owner",
                $"{next.Note.Silo} has deposed {last.Silo}, which wrote the head {quietMs} ms ago");
        }

        _headChangedUs = next.Mark == Head?.Mark ? _headChangedUs : scheduler.NowUs;
        Head = next;
    }
}
