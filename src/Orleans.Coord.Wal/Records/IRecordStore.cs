namespace Orleans.Coord.Wal;

/// <summary>
/// Durable records by name. Each has an etag that changes whenever the record does. <see cref="RecordDisk"/> keeps a
/// replica in such a store, and a store belongs to one replica. If the store does not answer, a call throws
/// <see cref="IOException"/>. It is then unknown whether a change has happened.
/// </summary>
public interface IRecordStore
{
    /// <summary>Reads a record; null if there is none.</summary>
    StoredRecord? Read(string name);

    /// <summary>
    /// Reads several records. A store behind a network should ask for all of them at once. Null stands for those that
    /// are not there.
    /// </summary>
    IReadOnlyList<StoredRecord?> ReadAll(IReadOnlyList<string> names) => [.. names.Select(Read)];

    /// <summary>Writes a record if it is still as the caller knows it. Returns its new etag.</summary>
    /// <param name="name">At most 40 characters.</param>
    /// <param name="bytes">The whole record.</param>
    /// <param name="etag">The etag last read or written; null if the record must not exist.</param>
    /// <exception cref="RecordConflictException">It has changed; nothing was written.</exception>
    string Write(string name, ReadOnlyMemory<byte> bytes, string? etag);

    /// <summary>
    /// Writes several records, and returns their new etags. A store behind a network should do it at once. If it
    /// throws, some of them may be written.
    /// </summary>
    IReadOnlyList<string> WriteAll(IReadOnlyList<(string Name, ReadOnlyMemory<byte> Bytes, string? Etag)> records) =>
        [.. records.Select(record => Write(record.Name, record.Bytes, record.Etag))];

    /// <summary>Removes those records that exist, in parallel if it can. Only the first format needs it.</summary>
    void DeleteAll(IReadOnlyList<string> names);
}

/// <summary>A record as it was read.</summary>
/// <param name="Bytes">The whole record.</param>
/// <param name="Etag">Names this state of it.</param>
public readonly record struct StoredRecord(ReadOnlyMemory<byte> Bytes, string Etag)
{
    /// <summary>For a head that has left its first record: the name of its present one.</summary>
    internal string? MovedTo { get; init; }
}

/// <summary>A record was changed by somebody else.</summary>
public sealed class RecordConflictException(string message, Exception? cause) : Exception(message, cause)
{
    /// <summary>Creates an exception that names the record.</summary>
    public RecordConflictException(string message)
        : this(message, null)
    {
    }
}
