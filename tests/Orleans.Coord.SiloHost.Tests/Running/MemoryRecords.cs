using System.Globalization;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>A store of records in memory that may stop to answer.</summary>
internal sealed class MemoryRecords : IRecordStore
{
    private readonly Dictionary<string, (byte[] Bytes, int Etag)> _records = [];
    private readonly Lock _gate = new();
    private int _etag;
    private volatile bool _isAway;

    public bool IsAway
    {
        set => _isAway = value;
    }

    public StoredRecord? Read(string name)
    {
        Answer();
        lock (_gate)
        {
            return _records.TryGetValue(name, out (byte[] Bytes, int Etag) record)
                ? new StoredRecord(record.Bytes, Text(record.Etag))
                : null;
        }
    }

    public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag)
    {
        Answer();
        lock (_gate)
        {
            string? now = _records.TryGetValue(name, out (byte[] Bytes, int Etag) record) ? Text(record.Etag) : null;
            if (now != etag)
            {
                throw new RecordConflictException(name);
            }

            _records[name] = (bytes.ToArray(), ++_etag);
            return Text(_etag);
        }
    }

    public void DeleteAll(IReadOnlyList<string> names)
    {
        Answer();
        lock (_gate)
        {
            names.ToList().ForEach(name => _records.Remove(name));
        }
    }

    private static string Text(int etag) => etag.ToString(CultureInfo.InvariantCulture);

    private void Answer()
    {
        if (_isAway)
        {
            throw new IOException("the store is away");
        }
    }
}
