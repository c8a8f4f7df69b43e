using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Owner;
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
    // More than a block, and than the head of any tree that a store can serve. In base64 it fits into MySQL's BLOB.
    private const int LargestRecordBytes = 44 << 10;

    // A fail-over takes less time.
    private const int LastingMs = 60_000;
    private const string Lasting = "This has lasted for over a minute. Check the store, and the provider's connection.";

    private readonly GrainRecordStore _records = RecordsOf(storage, serviceId);
    private readonly Lock _noting = new();

    private FoundersDoor? _door;
    private string? _trial;
    private bool _isFit;
    private bool _hasReadFailed;
    private volatile Outage? _outage;
    private volatile string? _refusal;

    /// <summary>Why the store cannot be used now; null if nothing is known against it.</summary>
    public string? Trouble => _outage is { } outage
        ? $"The grain storage {name} does not answer: {outage.Reason}." + (outage.IsLasting ? $" {Lasting}" : "")
        : _refusal is { } refusal ? $"Grain storage {name}: {refusal}" : null;

    /// <summary>Learns of each error that will hardly pass by itself.</summary>
    public Action<CoordServerException>? Refused { get; set; }

    /// <summary>The silo that owns a log, for a caller that takes no part in it; null if none does.</summary>
    /// <exception cref="IOException">The store refuses, or does not answer.</exception>
    public static async Task<SiloAddress?> FindOwnerAsync(IGrainStorage storage, string serviceId) =>
        await MovingHead.ReadAsync(RecordsOf(storage, serviceId).ReadAsync) is { } record
        && OwnerNote.Parse(HeadRecord.Peek(record.Bytes).Owner) is { IsReleased: false } note
            ? SiloAddress.FromParsableString(note.Silo)
            : null;

    /// <summary>Reads the head record; null if there is none, and the store is fit for a new log.</summary>
    /// <exception cref="DiskException">The store refuses or is not fit, or the record is not ours.</exception>
    /// <exception cref="IOException">The store does not answer.</exception>
    public async Task<(StoredRecord Record, SeenHead Head)?> ReadHeadAsync()
    {
        bool hadFailed = _hasReadFailed;
        _hasReadFailed = true;
        await StoreRefusals.SortAsync(start.CompleteAsync, "the provider's start");
        StoredRecord? found = await MovingHead.ReadAsync(_records.ReadAsync);
        await (found is null && !_isFit ? CheckAsync() : Task.CompletedTask);
        (_hasReadFailed, _refusal) = (false, hadFailed ? null : _refusal);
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
    /// <param name="note">What the claim writes.</param>
    /// <param name="writesPerPlace">See <see cref="RecordDisk.WritesPerPlace"/>.</param>
    public RecordDisk NewDisk(OwnerNote note, int? writesPerPlace = null) => new(_records, note.ToString(), Note)
    {
        LongestPauseMs = 250,
        WritesPerPlace = writesPerPlace,
        HeadTrustedMs = Ownership.PatienceMs,
    };

    /// <summary>Reads the <see cref="FirstTree"/> of the log. It waits while the store is away.</summary>
    /// <exception cref="IOException">The store refuses, or the waiting was stopped.</exception>
    public ulong ReadFirstTree(CancellationToken stop)
    {
        using var disk = new RecordDisk(_records, owner: "");
        using CancellationTokenRegistration giveUp = stop.Register(disk.StopWaiting);
        disk.Look(Path.Combine(OwnerTerm.Folder, FileNames.Imported));
        return FirstTree.Read(OwnerTerm.Folder, disk);
    }

    /// <summary>Notes how a call has ended: null for an answer, else the outage or the refusal.</summary>
    public void Note(Exception? error)
    {
        lock (_noting)
        {
            if (error is IOException and not (DiskException or StorageException))
            {
                NoteOutage(error);
            }
            else if (error is not null)
            {
                NoteRefusal(error);
            }
            else if (_outage is not null)
            {
                _outage = null;
                OwnerLog.Back(logger, name);
            }
        }
    }

    /// <summary>Forgets the last refusal or outage, because the store has proved to work.</summary>
    public void NoteCured()
    {
        _refusal = null;
        Note(null);
    }

    private static GrainRecordStore RecordsOf(IGrainStorage storage, string serviceId) =>
        new(storage, "coord-log", serviceId, TimeSpan.FromSeconds(5));

    private void NoteOutage(Exception error)
    {
        long now = Environment.TickCount64;
        if (_outage is not { } known)
        {
            _outage = new(error.Message, now, IsLasting: false);
            OwnerLog.Away(logger, name, error.Message);
        }
        else if (now - known.ToldAtMs < LastingMs)
        {
            _outage = known with { Reason = error.Message };
        }
        else
        {
            _outage = new(error.Message, now, IsLasting: true);
            OwnerLog.Refused(logger, name, $"{error.Message}. {Lasting}");
            Refused?.Invoke(new CoordServerException(Trouble!, error));
        }
    }

    private void NoteRefusal(Exception error)
    {
        string reason = error is DiskException ? $"The replica cannot {error.Message}"
            : error is StorageException or StartupException ? error.Message
            : error.ToString();
        if (_refusal != reason)
        {
            OwnerLog.Refused(logger, name, reason);
        }

        (_outage, _refusal) = (null, reason);
        Refused?.Invoke(new CoordServerException($"Grain storage {name}: {reason}", error));
    }

    // Tries what the log needs from the store, on a record of its own.
    private async Task CheckAsync()
    {
        if (_trial is null)
        {
            // No name is inserted twice, because an insert that seemed to fail may still arrive.
            string fresh = $"check-{Guid.NewGuid():N}";
            _trial = await TryWriteAsync(fresh, [], null) is null ? throw Late() : fresh;
        }

        byte[] bytes = RandomNumberGenerator.GetBytes(LargestRecordBytes);
        string? old = (await _records.ReadAsync(_trial))?.Etag;
        _ = await TryWriteAsync(_trial, bytes, old) ?? throw Late();
        if (await TryWriteAsync(_trial, [1], old) is not null || await TryWriteAsync(_trial, [2], null) is not null)
        {
            throw StoreRefusals.Of("it accepts a write with an old etag, so two silos could own the log at once. "
                + "Choose a provider that checks etags.");
        }

        if (await _records.ReadAsync(_trial) is not { } read
            || PackedRecord.Unpack(read.Bytes.Span)?.Content.SequenceEqual(bytes) != true)
        {
            throw StoreRefusals.Of(
                "a read does not return what was just written. Choose a store with consistent reads.");
        }

        await TryWriteAsync(_trial, [], read.Etag);
        _isFit = true;

        static IOException Late() => new("an earlier write has arrived late");
    }

    // Returns the new etag, or null for a conflict.
    private async Task<string?> TryWriteAsync(string trial, byte[] bytes, string? etag)
    {
        try
        {
            return await _records.WriteAsync(trial, PackedRecord.Pack(0, bytes), etag);
        }
        catch (RecordConflictException)
        {
            return null;
        }
    }

    private sealed record Outage(string Reason, long ToldAtMs, bool IsLasting);
}
