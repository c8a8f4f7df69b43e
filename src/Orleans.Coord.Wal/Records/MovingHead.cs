using System.Globalization;
using System.Text;

namespace Orleans.Coord.Wal;

/// <summary>
/// Reads and writes the head, in whichever record it is. The etag of Orleans' SQL tables is a counter of 32 bits, which
/// a busy log uses up within a month. Well before that, the head moves to a new record, and leaves that record's name
/// in the old one. That last write is guarded by the etag like any other, so the fence holds.
/// </summary>
internal static class MovingHead
{
    private const int WornAt = 1 << 30;

    // No owner has this epoch.
    private const long Moved = -1;

    /// <summary>Whether an etag is a counter that should not go on for much longer.</summary>
    public static bool IsWorn(string etag) =>
        int.TryParse(etag, NumberStyles.None, CultureInfo.InvariantCulture, out int writes) && writes >= WornAt;

    /// <summary>The head; null if there is none.</summary>
    public static StoredRecord? Read(IRecordStore store) =>
        ReadAsync(name => Task.FromResult(store.Read(name))).GetAwaiter().GetResult();

    /// <inheritdoc cref="Read"/>
    public static async Task<StoredRecord?> ReadAsync(Func<string, Task<StoredRecord?>> read)
    {
        StoredRecord? found = await read(RecordDisk.HeadName);
        while (found is { } record && PackedRecord.Unpack(record.Bytes.Span) is (Moved, var content))
        {
            string name = Encoding.UTF8.GetString(content);
            found = (await read(name) ?? throw new DiskException(
                DiskError.Io, "read", RecordDisk.HeadName, $"it has moved to the record {name}, which is missing"))
                with { MovedTo = name };
        }

        return found;
    }

    /// <summary>Replaces the head, if it is still as it was last read or written.</summary>
    /// <exception cref="RecordConflictException">It is not.</exception>
    public static StoredRecord Write(IRecordStore store, byte[] bytes, StoredRecord? last)
    {
        string name = last?.MovedTo ?? RecordDisk.HeadName;
        if (last is not { } worn || !IsWorn(worn.Etag))
        {
            return new(bytes, store.Write(name, bytes, last?.Etag)) { MovedTo = last?.MovedTo };
        }

        string next = $"{RecordDisk.HeadName}-{Guid.NewGuid():N}";
        byte[] pointer = PackedRecord.Pack(Moved, Encoding.UTF8.GetBytes(next));
        string etag = store.Write(next, bytes, null);
        store.Write(name, pointer, worn.Etag);
        if (worn.MovedTo is not null && store.Read(RecordDisk.HeadName) is { } first)
        {
            // This only shortens the readers' way.
            store.Write(RecordDisk.HeadName, pointer, first.Etag);
        }

        return new(bytes, etag) { MovedTo = next };
    }
}
