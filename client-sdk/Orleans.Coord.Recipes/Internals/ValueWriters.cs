namespace Orleans.Coord.Recipes;

/// <summary>Makes the next data from what is stored. Returns null to leave it. It may run several times.</summary>
internal delegate byte[]? ValueChange(ZnodeData? stored);

/// <summary>
/// The callers in this process that change one znode by its version. Of those who write at the same time only one wins,
/// so a hundred would need thousands of writes. Instead they take turns, and all changes that have gathered until a
/// turn has read the znode go out as one write.
/// </summary>
internal sealed class ValueWriters : PathState<ValueWriters>
{
    private List<Waiter>? _gathering;

    /// <summary>Held from a read until the write that depends on it has succeeded.</summary>
    public SemaphoreSlim Turn { get; } = new(1);

    /// <summary>Ends when the last run of the change has taken effect.</summary>
    public static async Task ChangeAsync(CoordValue value, ValueChange change, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var waiter = new Waiter(change);
        using ValueWriters writers = value.JoinWriters();
        List<Waiter> batch;
        bool isFirst;
        lock (writers.Gate)
        {
            isFirst = writers._gathering is null;
            (batch = writers._gathering ??= []).Add(waiter);
        }

        if (isFirst)
        {
            RunAsync(value, batch).Forget();
        }

        using (cancellationToken.UnsafeRegister((_, token) => waiter.TrySetCanceled(token), null))
        {
            await waiter.Task.ConfigureAwait(false);
        }
    }

    // Takes no token, because a caller that gives up must not end the write for the others.
    private static async Task RunAsync(CoordValue value, List<Waiter> batch)
    {
        using ValueWriters writers = value.JoinWriters();
        await writers.Turn.WaitAsync().ConfigureAwait(false);
        Exception? failure = null;
        try
        {
            ZnodeData? stored;
            do
            {
                stored = await value.GetAsync().ConfigureAwait(false);
                writers.Close(batch);
            }
            while (Apply(batch, stored) is { } data && !await value.TrySetAsync(data, stored).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            failure = e;
            writers.Close(batch);
        }

        writers.Turn.Release();
        foreach (Waiter waiter in batch)
        {
            _ = (failure ?? waiter.Error) is { } error ? waiter.TrySetException(error) : waiter.TrySetResult();
        }
    }

    private static byte[]? Apply(List<Waiter> batch, ZnodeData? stored)
    {
        byte[]? data = null;
        foreach (Waiter waiter in batch.Where(static waiter => !waiter.Task.IsCanceled))
        {
            try
            {
                waiter.Error = null;
                data = waiter.Change(data is null ? stored : new(data, stored?.Stat ?? default)) ?? data;
            }
            catch (Exception e)
            {
                // An overflow, for instance, concerns only its own caller.
                waiter.Error = e;
            }
        }

        return data;
    }

    private void Close(List<Waiter> batch)
    {
        lock (Gate)
        {
            _gathering = _gathering == batch ? null : _gathering;
        }
    }

    private sealed class Waiter(ValueChange change)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public ValueChange Change => change;

        public Exception? Error { get; set; }
    }
}
