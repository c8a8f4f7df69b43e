using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>The application's grain storage as the place of the log, and what is wrong with it at present.</summary>
/// <param name="storage">The provider.</param>
/// <param name="start">Its start, which may have failed.</param>
/// <param name="name">Its name, for messages.</param>
/// <param name="serviceId">There is one log for each. Not every provider puts this id into its keys by itself.</param>
/// <param name="logger">Learns of each outage and refusal once.</param>
internal sealed class ApplicationStore(
    IGrainStorage storage, ProviderStart start, string name, string serviceId, ILogger logger)
{
    // Twice a block. A head is smaller, unless the limit on the tree was raised a lot.
    private const int LargestRecordBytes = 128 << 10;

    private readonly GrainRecordStore _records = new(storage, "coord-log", serviceId, TimeSpan.FromSeconds(5));

    private FoundersDoor? _door;
    private string? _outage;
    private volatile string? _refusal;

    /// <summary>Why the store cannot be used now; null if nothing is known against it.</summary>
    public string? Trouble => Volatile.Read(ref _outage) is { } outage
        ? $"The grain storage {name} does not answer: {outage}."
        : _refusal is { } refusal ? $"Grain storage {name}: {refusal}" : null;

    /// <summary>Whether an error only says that the store has not answered.</summary>
    public static bool IsOutage(Exception error) => error is IOException and not (DiskException or StorageException);

    /// <summary>Tries everything that the log needs from the store, on a record of its own.</summary>
    /// <exception cref="DiskException">The store is not fit. The message names the cure.</exception>
    /// <exception cref="IOException">It does not answer.</exception>
    public async Task CheckAsync(SiloAddress silo)
    {
        // No two running silos share an address. One that was killed in its check finds the record again.
        string trial = $"check-{silo.Endpoint}";
        await StoreRefusals.SortAsync(start.CompleteAsync, "the provider's start");
        byte[] bytes = RandomNumberGenerator.GetBytes(LargestRecordBytes);
        string? first = await TryWriteAsync(trial, [0], (await _records.ReadStateAsync(trial)).ETag);
        if (first is null || await TryWriteAsync(trial, bytes, first) is null)
        {
            throw new IOException("an earlier write has arrived late");
        }

        bool isFenced = await TryWriteAsync(trial, [1], first) is null && await TryWriteAsync(trial, [2], "") is null;
        bool isKept = await _records.ReadAsync(trial) is { } read && read.Bytes.Span.SequenceEqual(bytes);
        await _records.DeleteAsync(trial);
        string? fault =
            !isFenced ? "it accepts a write with an old etag, so two silos could own the log at once. Choose a "
                + "provider that checks etags."
            : !isKept ? "a read does not return what was just written. Choose a store with consistent reads, and "
                + "Orleans' default serializer."
            : (await _records.ReadStateAsync(trial)).ETag is { Length: > 0 }
                ? "it keeps a row for each cleared state, so it would grow without end. Set DeleteStateOnClear = true "
                    + "in its options."
            : null;
        if (fault is not null)
        {
            throw StoreRefusals.Of(fault);
        }

        NoteCured();
    }

    /// <summary>Reads the head record; null if there is none.</summary>
    /// <exception cref="DiskException">The store refuses, or the record is not ours.</exception>
    /// <exception cref="IOException">The store does not answer.</exception>
    public async Task<(StoredRecord Record, SeenHead Head)?> ReadHeadAsync()
    {
        StoredRecord? found = await _records.ReadAsync(RecordDisk.HeadName);
        Note(null);
        if (found is not { } record)
        {
            return null;
        }

        HeadRecord head = HeadRecord.Peek(record.Bytes);
        OwnerNote note = OwnerNote.Parse(head.Owner) ?? throw StoreRefusals.Of(
            "its head record names no silo, so something else has written it. Choose another ServiceId.");
        return (record, new SeenHead(new HeadMark(head.Epoch, head.Sequence), note));
    }

    /// <inheritdoc cref="FoundersDoor.TryPassAsync"/>
    public Task<bool> MayFoundAsync() => (_door ??= new(_records)).TryPassAsync();

    /// <summary>The disk for one claim.</summary>
    public RecordDisk NewDisk(OwnerNote note) => new(_records, note.ToString(), Note)
    {
        // The head lists what waits to be deleted, and each write waits for the head.
        ManyToDelete = 256,
        LongestPauseMs = 250,
    };

    /// <summary>Notes how a call has ended: null for an answer, else the outage or the refusal.</summary>
    public void Note(Exception? error)
    {
        if (error is not null && !IsOutage(error))
        {
            Volatile.Write(ref _outage, null);
            string reason = error is DiskException ? $"The replica cannot {error.Message}"
                : error is StorageException or StartupException ? error.Message
                : error.ToString();
            if (Interlocked.Exchange(ref _refusal, reason) != reason)
            {
                OwnerLog.Refused(logger, name, reason);
            }

            return;
        }

        bool wasAway = Interlocked.Exchange(ref _outage, error?.Message) is not null;
        if (error is not null && !wasAway)
        {
            OwnerLog.Away(logger, name, error.Message);
        }
        else if (error is null && wasAway)
        {
            OwnerLog.Back(logger, name);
        }
    }

    /// <summary>Forgets the last refusal or outage, because the store has proved to work.</summary>
    public void NoteCured()
    {
        _refusal = null;
        Note(null);
    }

    // Returns the new etag, or null for a conflict.
    private async Task<string?> TryWriteAsync(string trial, byte[] bytes, string? etag)
    {
        try
        {
            return (await _records.WriteAsync(trial, bytes, string.IsNullOrEmpty(etag) ? null : etag)).ETag ?? "";
        }
        catch (RecordConflictException)
        {
            return null;
        }
    }
}
