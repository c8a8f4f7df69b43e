namespace Orleans.Coord.Recipes;

/// <summary>An entry that this session has claimed.</summary>
internal sealed class ClaimedItem : QueueItem
{
    private readonly ICoordClient _client;
    private readonly HeldZnode _claim;
    private readonly string _entry;
    private volatile Task? _completion;

    public ClaimedItem(ICoordClient client, HeldZnode claim, string entry, ReadOnlyMemory<byte> data)
    {
        _client = client;
        _claim = claim;
        _entry = entry;
        Data = data;
    }

    public override ReadOnlyMemory<byte> Data { get; }

    public override long FencingToken => _claim.FencingToken;

    public override CancellationToken HandleLostToken => _claim.HandleLostToken;

    public override bool IsHeld => _claim.IsHeld;

    public override async Task CompleteAsync(
        Action<CoordTransaction>? with = null, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        bool mine = false;
        Task done = _claim.ReleaseByAsync(() =>
        {
            mine = true;
            return _completion = RemoveAsync(with);
        });
        if (!mine)
        {
            throw new InvalidOperationException("The entry was already completed or returned to the queue");
        }

        await done.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_completion is { } completion)
        {
            // The caller of CompleteAsync knows the outcome.
            await completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }

        await _claim.DisposeAsync().ConfigureAwait(false);
    }

    private async Task RemoveAsync(Action<CoordTransaction>? with)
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
                CoordTransaction removal = _client.CreateTransaction().Delete(_claim.Path).Delete(_entry);
                with?.Invoke(removal);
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
                await OwnNode.DeleteAsync(_client, _claim.Path, _claim.FencingToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
