using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.Server.Clustered;

/// <summary>A replica's records in Orleans' grain storage. Each is the state of a grain that never runs.</summary>
/// <param name="storage">The provider.</param>
/// <param name="grainType">The type in the grains' ids.</param>
/// <param name="folder">What their keys begin with.</param>
/// <param name="timeLimit">A call that takes longer counts as unanswered. It may still have its effect later.</param>
internal sealed class GrainRecordStore(IGrainStorage storage, string grainType, string folder, TimeSpan timeLimit)
    : IRecordStore
{
    private const string StateName = "coord.record";

    /// <summary>Runs each call of the provider.</summary>
    public Func<Func<Task>, Task> Run { get; init; } = static call => call();

    public StoredRecord? Read(string name) => ReadAll([name])[0];

    public IReadOnlyList<StoredRecord?> ReadAll(IReadOnlyList<string> names) =>
        Wait(() => Task.WhenAll(names.Select(ReadAsync)));

    public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag) =>
        Wait(() => WriteAsync(name, bytes, etag)).ETag!;

    public IReadOnlyList<string> WriteAll(
        IReadOnlyList<(string Name, ReadOnlyMemory<byte> Bytes, string? Etag)> records) => Array.ConvertAll(
        Wait(() => Task.WhenAll(records.Select(record => WriteAsync(record.Name, record.Bytes, record.Etag)))),
        static state => state.ETag!);

    public void DeleteAll(IReadOnlyList<string> names) =>
        Task.Run(() => Task.WhenAll(names.Select(DeleteAsync))).GetAwaiter().GetResult();

    /// <inheritdoc cref="Read"/>
    public async Task<StoredRecord?> ReadAsync(string name)
    {
        GrainState<RecordState> state = await ReadStateAsync(name);
        return state.RecordExists ? new StoredRecord(state.State!.Bytes, state.ETag!) : null;
    }

    /// <summary>Reads a record as the provider gives it. One that was cleared may still have an etag.</summary>
    public Task<GrainState<RecordState>> ReadStateAsync(string name) =>
        CallAsync(name, new(new RecordState()), storage.ReadStateAsync);

    /// <inheritdoc cref="Write"/>
    public Task<GrainState<RecordState>> WriteAsync(string name, ReadOnlyMemory<byte> bytes, string? etag) => CallAsync(
        name, new(new RecordState { Bytes = bytes.ToArray() }, etag!) { RecordExists = etag is not null },
        storage.WriteStateAsync);

    /// <summary>Removes a record if it exists.</summary>
    public async Task DeleteAsync(string name)
    {
        GrainState<RecordState> state = await ReadStateAsync(name);
        try
        {
            await (state.RecordExists ? CallAsync(name, state, storage.ClearStateAsync) : Task.CompletedTask);
        }
        catch (RecordConflictException)
        {
            // Deleted records are never changed, so another owner was faster.
        }
    }

    // Callers wait, as they do for a disk. What they wait for must not need their thread's scheduler.
    private static T Wait<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();

    private async Task<GrainState<RecordState>> CallAsync(
        string name, GrainState<RecordState> state, Func<string, GrainId, IGrainState<RecordState>, Task> operation)
    {
        var id = GrainId.Create(grainType, $"{folder}/{name}");
        await StoreRefusals.SortAsync(
            () =>
            {
                Task call = Run(() => operation(StateName, id, state));
                call.Ignore();
                return call.WaitAsync(timeLimit);
            },
            $"the record {id}");
        return state;
    }
}
