using System.Collections.Concurrent;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Replicas;

/// <summary>Records in memory, for one writer. Opening a log changes it, which must not reach the database.</summary>
internal sealed class MemoryRecords : IRecordStore
{
    /// <summary>The records by their names.</summary>
    public ConcurrentDictionary<string, byte[]> All { get; } = new(StringComparer.Ordinal);

    public StoredRecord? Read(string name) => All.TryGetValue(name, out byte[]? bytes) ? new(bytes, name) : null;

    public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag)
    {
        All[name] = bytes.ToArray();
        return name;
    }

    public void DeleteAll(IReadOnlyList<string> names)
    {
        foreach (string name in names)
        {
            All.TryRemove(name, out _);
        }
    }
}
