using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Wal;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// A log's records in Orleans' grain storage. Each is the state of a grain that never runs. A pooled connection may be
/// dead without anybody knowing, so no call is waited for much longer than the store has lately needed. A read is then
/// sent again beside the first. A write fails, although it may still arrive: only the caller knows how to go on.
/// </summary>
/// <param name="storage">The provider.</param>
/// <param name="grainType">The type in the grains' ids.</param>
/// <param name="folder">What their keys begin with.</param>
/// <param name="timeLimit">The longest wait for an answer, however slow the store is.</param>
internal sealed class GrainRecordStore(IGrainStorage storage, string grainType, string folder, TimeSpan timeLimit)
    : IRecordStore
{
    private const string StateName = "coord.record";
    private const int LeastPatienceMs = 1000;

    // For so long, one slow answer makes the following calls more patient.
    private const int RemembersMs = 30_000;

    // Each repeated read takes another connection. That gets past a pool of dead ones, but must not flood a database.
    private const int MostRepeats = 24;

    private volatile Answer _slowest = new(0, 0);
    private int _repeats;

    private TimeSpan Patience => TimeSpan.FromMilliseconds(
        Math.Clamp(2 * _slowest.TookMs, LeastPatienceMs, (long)timeLimit.TotalMilliseconds));

    public StoredRecord? Read(string name) => ReadAll([name])[0];

    public IReadOnlyList<StoredRecord?> ReadAll(IReadOnlyList<string> names) =>
        Wait(() => Task.WhenAll(names.Select(ReadAsync)));

    public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag) => WriteAll([(name, bytes, etag)])[0];

    public IReadOnlyList<string> WriteAll(
        IReadOnlyList<(string Name, ReadOnlyMemory<byte> Bytes, string? Etag)> records) =>
        Wait(() => Task.WhenAll(records.Select(record => WriteAsync(record.Name, record.Bytes, record.Etag))));

    public void DeleteAll(IReadOnlyList<string> names) =>
        Task.Run(() => Task.WhenAll(names.Select(DeleteAsync))).GetAwaiter().GetResult();

    /// <inheritdoc cref="Read"/>
    public async Task<StoredRecord?> ReadAsync(string name)
    {
        GrainState<RecordState> state = await ReadStateAsync(name);
        return state.RecordExists ? new StoredRecord(state.State!.Bytes, state.ETag!) : null;
    }

    /// <inheritdoc cref="Write"/>
    public async Task<string> WriteAsync(string name, ReadOnlyMemory<byte> bytes, string? etag)
    {
        var state = new GrainState<RecordState>(new() { Bytes = bytes.ToArray() }, etag!)
        {
            RecordExists = etag is not null,
        };
        return (await AnswerAsync(CallAsync(name, state, storage.WriteStateAsync), Patience)).ETag ?? "";
    }

    /// <summary>Removes a record if it exists.</summary>
    public async Task DeleteAsync(string name)
    {
        GrainState<RecordState> state = await ReadStateAsync(name);
        try
        {
            await (state.RecordExists
                ? AnswerAsync(CallAsync(name, state, storage.ClearStateAsync), Patience)
                : Task.CompletedTask);
        }
        catch (RecordConflictException)
        {
            // Deleted records are never changed, so another owner was faster.
        }
    }

    // Callers wait, as they do for a disk. What they wait for must not need their thread's scheduler. The log's own
    // threads have none, so a commit is sent without a switch to the thread pool.
    private static T Wait<T>(Func<Task<T>> work)
    {
        bool isFree = TaskScheduler.Current == TaskScheduler.Default && SynchronizationContext.Current is null;
        return (isFree ? work() : Task.Run(work)).GetAwaiter().GetResult();
    }

    private static async Task<T> AnswerAsync<T>(Task<T> call, TimeSpan limit)
    {
        call.Ignore();
        await ((Task)call).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.IsCompleted
            ? await call
            : throw new IOException($"a call has had no answer for {limit.TotalSeconds:0.#} s");
    }

    private async Task<GrainState<RecordState>> ReadStateAsync(string name)
    {
        var first = new TaskCompletionSource<Task<GrainState<RecordState>>>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        Task<GrainState<RecordState>> answer = AnswerAsync(first.Task.Unwrap(), timeLimit);
        _ = TryAsync(isRepeat: false);
        for (TimeSpan pause = Patience; !answer.IsCompleted; pause = Patience / 4)
        {
            await ((Task)answer).WaitAsync(pause).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = !answer.IsCompleted && Volatile.Read(ref _repeats) < MostRepeats ? TryAsync(isRepeat: true) : null;
        }

        return await answer;

        async Task TryAsync(bool isRepeat)
        {
            Interlocked.Add(ref _repeats, isRepeat ? 1 : 0);
            Task<GrainState<RecordState>> call = CallAsync(name, new(new RecordState()), storage.ReadStateAsync);
            await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Interlocked.Add(ref _repeats, isRepeat ? -1 : 0);
            first.TrySetResult(call);
        }
    }

    private async Task<GrainState<RecordState>> CallAsync(
        string name, GrainState<RecordState> state, Func<string, GrainId, IGrainState<RecordState>, Task> operation)
    {
        CoordCalls.LeaveTrace();
        var id = GrainId.Create(grainType, $"{folder}/{name}");
        long began = Environment.TickCount64;
        await StoreRefusals.SortAsync(() => operation(StateName, id, state), $"the record {id}");

        // An answer for which nobody waits any more counts too. Otherwise a slow store would never be waited for.
        var answer = new Answer(Environment.TickCount64 - began, Environment.TickCount64);
        if (answer.TookMs > _slowest.TookMs || answer.AtMs > _slowest.AtMs + RemembersMs)
        {
            _slowest = answer;
        }

        return state;
    }

    private sealed record Answer(long TookMs, long AtMs);
}
