using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.SiloHost.Postgres;

/// <summary>A replica's records in Orleans' grain storage. Each is the state of a grain that never runs.</summary>
internal sealed class GrainRecordStore(IGrainStorage storage, ReplicaId replica) : IRecordStore
{
    private const string StateName = "coord.record";
    private const string GrainType = "coord-replica-record";

    public StoredRecord? Read(string name) => ReadAll([name])[0];

    public IReadOnlyList<StoredRecord?> ReadAll(IReadOnlyList<string> names) =>
        Wait(() => Task.WhenAll(names.Select(ReadAsync)));

    public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag) =>
        Wait(() => WriteAsync(name, bytes, etag)).ETag!;

    public void CreateAll(IReadOnlyList<(string Name, ReadOnlyMemory<byte> Bytes)> records) =>
        Wait(() => Task.WhenAll(records.Select(record => WriteAsync(record.Name, record.Bytes, null))));

    public void DeleteAll(IReadOnlyList<string> names) => Wait(() => Task.WhenAll(names.Select(DeleteAsync)));

    // Reads the etag first. Deleted records are never changed, so if the etag does not match, another owner was faster.
    private async Task<GrainState<RecordBytes>> DeleteAsync(string name)
    {
        GrainState<RecordBytes> state = await CallAsync(name, null, storage.ReadStateAsync);
        try
        {
            return state.RecordExists ? await CallAsync(name, state, storage.ClearStateAsync) : state;
        }
        catch (RecordConflictException)
        {
            // It is gone, as it should be.
            return state;
        }
    }

    private Task<GrainState<RecordBytes>> WriteAsync(string name, ReadOnlyMemory<byte> bytes, string? etag)
    {
        var state = new GrainState<RecordBytes>(new RecordBytes { Bytes = bytes }, etag!)
        {
            RecordExists = etag is not null,
        };
        return CallAsync(name, state, storage.WriteStateAsync);
    }

    private async Task<StoredRecord?> ReadAsync(string name)
    {
        GrainState<RecordBytes> state = await CallAsync(name, null, storage.ReadStateAsync);
        return state.RecordExists ? new StoredRecord(state.State!.Bytes, state.ETag!) : null;
    }

    // Callers wait, as they do for a disk. What they wait for must not need their thread's scheduler.
    private static T Wait<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();

    private async Task<GrainState<RecordBytes>> CallAsync(
        string name, GrainState<RecordBytes>? state, Func<string, GrainId, IGrainState<RecordBytes>, Task> operation)
    {
        state ??= new GrainState<RecordBytes>(new RecordBytes());
        var id = GrainId.Create(GrainType, $"{replica}/{name}");
        try
        {
            await ReplicaConnections.RunAsync(() => operation(StateName, id, state));
            return state;
        }
        catch (InconsistentStateException e)
        {
            throw new RecordConflictException($"Record {id} was changed by somebody else.", e);
        }
#pragma warning disable CA1031 // Providers throw what their drivers throw; it is not known what happened.
        catch (Exception e)
#pragma warning restore CA1031
        {
            Database.LeaveStandby(e);
            throw new IOException(e.Message, e);
        }
    }
}

/// <summary>A record as the state of a grain.</summary>
internal sealed class RecordBytes
{
    /// <summary>The record's bytes.</summary>
    public ReadOnlyMemory<byte> Bytes { get; set; }
}

/// <summary>Stores records as they are.</summary>
internal sealed class RecordSerializer : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input) => new(((RecordBytes)(object)input!).Bytes);

    public T? Deserialize<T>(BinaryData input) => (T)(object)new RecordBytes { Bytes = input.ToMemory() };
}
