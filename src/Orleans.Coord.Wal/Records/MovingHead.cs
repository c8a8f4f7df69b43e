using System.Globalization;
using System.Text;

namespace Orleans.Coord.Wal;

/// <summary>
/// Reads and writes the head, in whichever record it is. The head moves to a new record, and leaves that record's name
/// in the old one. That last write is guarded by the etag like any other, so the fence holds. It moves for two reasons.
/// The etag of Orleans' SQL tables is a counter of 32 bits, which a busy log uses up within a month. And while any
/// transaction is open, PostgreSQL passes over all versions that a row has had since.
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
        StoredRecord? first = await read(RecordDisk.HeadName);
        StoredRecord? found = first;
        while (found is { } record && NextPlace(record) is { } name)
        {
            if (await read(name) is { } next)
            {
                found = next with { MovedTo = name };
                continue;
            }

            // A place is deleted only after the first record has stopped leading to it.
            found = await read(RecordDisk.HeadName);
            first = found?.Etag != first?.Etag ? found : throw new DiskException(
                DiskError.Io, "read", RecordDisk.HeadName, $"it has moved to the record {name}, which is missing");
        }

        return found;
    }

    /// <summary>The name of the record to which the head has moved from this one; null if this one has it.</summary>
    public static string? NextPlace(StoredRecord record) =>
        PackedRecord.Unpack(record.Bytes.Span) is (Moved, var name) ? Encoding.UTF8.GetString(name) : null;

    /// <summary>Replaces the head, if it is still as it was last read or written.</summary>
    /// <param name="store">The log's records.</param>
    /// <param name="bytes">The new head.</param>
    /// <param name="last">The present one; null if there is none.</param>
    /// <param name="moves">Whether the head goes to a new record, even if its etag could go on.</param>
    /// <param name="left">Learns of each record that no reader needs any more.</param>
    /// <exception cref="RecordConflictException">It is not.</exception>
    public static StoredRecord Write(
        IRecordStore store, byte[] bytes, StoredRecord? last, bool moves, Action<string> left)
    {
        string name = last?.MovedTo ?? RecordDisk.HeadName;
        if (last is not { } old || !(moves || IsWorn(old.Etag)))
        {
            return new(bytes, store.Write(name, bytes, last?.Etag)) { MovedTo = last?.MovedTo };
        }

        // This is read while the caller is still the owner. So a write with its etag cannot undo a later owner's move,
        // however late it arrives.
        StoredRecord? first = old.MovedTo is null ? null : store.Read(RecordDisk.HeadName);
        string next = $"{RecordDisk.HeadName}-{Guid.NewGuid():N}";
        byte[] pointer = PackedRecord.Pack(Moved, Encoding.UTF8.GetBytes(next));
        string etag = store.Write(next, bytes, null);
        store.Write(name, pointer, old.Etag);
        if (first is not null)
        {
            store.Write(RecordDisk.HeadName, pointer, first.Value.Etag);
            left(name);
        }

        return new(bytes, etag) { MovedTo = next };
    }
}
