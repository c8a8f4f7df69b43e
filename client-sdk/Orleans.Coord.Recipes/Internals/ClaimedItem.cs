namespace Orleans.Coord.Recipes;

/// <summary>
/// An entry that this session has claimed. After a failed attempt the claim stays for the retry delay. So the entry
/// keeps its place, and all consumers pass over it meanwhile, also those of other libraries.
/// </summary>
internal sealed class ClaimedItem : QueueItem
{
    private readonly ICoordClient _client;
    private readonly HeldZnode _claim;
    private readonly string _entry;
    private readonly CoordQueueOptions _options;
    private volatile Task? _completion;

    public ClaimedItem(HeldZnode claim, string entry, ZnodeData read, CoordQueueOptions options)
    {
        _client = claim.Client;
        _claim = claim;
        _entry = entry;
        _options = options;
        Data = read.Data;
        Attempt = read.Stat.Version + 1;
    }

    public HeldZnode Claim => _claim;

    public override ReadOnlyMemory<byte> Data { get; }

    public override int Attempt { get; }

    public override long FencingToken => _claim.FencingToken;

    public override CancellationToken HandleLostToken => _claim.HandleLostToken;

    public override bool IsHeld => _claim.IsHeld;

    public override async Task CompleteAsync(
        Action<CoordTransaction>? with = null, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var caller = new CallerContext();
        bool mine = false;
        Task done = _claim.ReleaseByAsync(() =>
        {
            mine = true;
            return _completion = RemoveAsync(removal => caller.InvokeAsync(() => with?.Invoke(removal)));
        });
        if (!mine)
        {
            throw new InvalidOperationException("The entry was already completed or returned to the queue");
        }

        await Steps.InTimeAsync(done, _client, _entry, writes: true, cancellationToken).ConfigureAwait(false);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_completion is { } completion)
        {
            // The caller of CompleteAsync knows the outcome.
            await Steps.InTimeAsync(completion, _client, _entry, writes: true)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }

        try
        {
            Task failed = _options.IsLast(Attempt) && IsHeld ? BuryAsync() : _claim.ReleaseByAsync(ReturnAsync);
            await Steps.InTimeAsync(failed, _client, _entry, writes: true).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            // The server deletes the claim with the session.
        }
    }

    /// <summary>Returns the entry at once, because no consumer has seen it.</summary>
    public Task UndoAsync() => _claim.DisposeAsync().AsTask();

    /// <summary>Moves the entry to the queue of dead letters.</summary>
    public Task BuryAsync() => _claim.ReleaseByAsync(() => RemoveAsync(async removal =>
    {
        string entries = CoordQueue.EntriesOf(_options.DeadLetterPath!);
        await _client.EnsureAsync(entries, CancellationToken.None).ConfigureAwait(false);
        string prefix = CoordQueue.PrefixOf(CoordQueue.DefaultPriority);
        removal.Create(Paths.Join(entries, prefix), Data, CreateMode.PersistentSequential);
    }));

    private Task ReturnAsync()
    {
        TimeSpan delay = _options.DelayAfter(Attempt);
        if (delay == TimeSpan.Zero)
        {
            return OwnNode.DeleteAsync(_client, _claim.Path, _claim.FencingToken);
        }

        ReturnLaterAsync(delay).Forget();
        return Task.CompletedTask;
    }

    private async Task ReturnLaterAsync(TimeSpan delay)
    {
        await Task.Delay(delay, Steps.OptionsOf(_client).ScheduleClock, _client.SessionLost).ConfigureAwait(false);
        await OwnNode.DeletePatientlyAsync(_client, _claim.Path, _claim.FencingToken).ConfigureAwait(false);
    }

    private async Task RemoveAsync(Func<CoordTransaction, Task> with)
    {
        bool unsure = false;
        while (true)
        {
            try
            {
                if (unsure && await IsGoneAsync().ConfigureAwait(false))
                {
                    return;
                }

                unsure = true;
                CoordTransaction removal = _client.CreateTransaction()
                    .IfCreatedAt(_claim.Path, _claim.FencingToken).Delete(_claim.Path).Delete(_entry);
                await with(removal).ConfigureAwait(false);
                await removal.CommitAsync().ConfigureAwait(false);
                return;
            }
            catch (CoordException e) when (_client.ShouldRetry(e))
            {
                // The next round finds out what happened. Nobody else removes an entry that this consumer has claimed.
            }
            catch (Exception e) when (e is not TransactionFailedException { FailedIndex: 0 })
            {
                // The entry returns to the queue, whatever has failed. The caller needs to hear of the first failure.
                await ReturnAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                throw;
            }
        }
    }

    private async Task<bool> IsGoneAsync()
    {
        await _client.SyncAsync(_entry).ConfigureAwait(false);
        return await _client.ExistsAsync(_entry).ConfigureAwait(false) is null;
    }
}
