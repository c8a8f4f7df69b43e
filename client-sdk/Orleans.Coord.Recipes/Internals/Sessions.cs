using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// The sessions of a recipe: either a single one, with which the recipe ends, or those of a data source, one after the
/// other.
/// </summary>
internal sealed class Sessions
{
    private readonly ICoordClient? _client;
    private readonly CoordDataSource? _source;

    public Sessions(ICoordClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
    }

    public Sessions(CoordDataSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        _source = source;
    }

    /// <summary>The client or the data source. Recipes with the same one can share a <c>PathState</c>.</summary>
    public object Owner => (object?)_client ?? _source!;

    public CoordClientOptions Options => _source?.Options ?? Steps.OptionsOf(_client!);

    /// <summary>
    /// Runs a step that waits for nobody, within <see cref="CoordClientOptions.OperationTimeout"/>. If the session is
    /// lost, the step runs again with the next one. So it only reads, or its writes may happen twice.
    /// </summary>
    public Task<T> RunAsync<T>(
        string path, Func<ICoordClient, CancellationToken, Task<T>> step, CancellationToken cancellationToken) =>
        LimitAsync(path, TimeSpan.Zero, (client, wait) => step(client, wait.Token), once: false, cancellationToken);

    /// <summary>Like <see cref="RunAsync"/>, for a write that is not repeated if its outcome is unknown.</summary>
    public Task<T> WriteAsync<T>(
        string path, Func<ICoordClient, CancellationToken, Task<T>> step, CancellationToken cancellationToken) =>
        LimitAsync(path, TimeSpan.Zero, (client, wait) => step(client, wait.Token), once: true, cancellationToken);

    /// <summary>
    /// Runs a step that waits for others (<see cref="WaitLimit"/>), and again with the next session if the session is
    /// lost. So it writes only znodes that end with the session. Metrics and spans report it under the recipe's name.
    /// </summary>
    public Task<T> WaitAsync<T>(
        string recipe, string path, TimeSpan timeout, Func<ICoordClient, WaitLimit, Task<T>> step,
        CancellationToken cancellationToken) => RecipeTelemetry.WaitAsync(
            recipe, path, (Sessions: this, path, timeout: WaitLimit.Checked(timeout), step, cancellationToken),
            static call => call.Sessions.LimitAsync(
                call.path, call.timeout, call.step, once: false, call.cancellationToken));

    /// <summary>Like the other overload, without any time limit or report.</summary>
    public Task<T> WaitAsync<T>(Func<ICoordClient, Task<T>> step, CancellationToken cancellationToken) =>
        _client is { } client ? step(client) : FollowWithoutLimitAsync(step, cancellationToken);

    /// <inheritdoc cref="Steps.InTimeAsync"/>
    public Task InTimeAsync(string path, Task reads, CancellationToken cancellationToken) =>
        Steps.InTimeAsync(reads, _client ?? _source!.Current, path, writes: false, cancellationToken);

    /// <summary>
    /// Streams the items of one session after the other. The first item of each session is the current state, so the
    /// consumer misses nothing that still matters.
    /// </summary>
    public async IAsyncEnumerable<T> StreamAsync<T>(
        Func<ICoordClient, IAsyncEnumerable<T>> open, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (_client is { } single)
        {
            await foreach (T item in open(single).WithCancellation(cancellationToken).ConfigureAwait(false))
            {
                yield return item;
            }

            yield break;
        }

        await foreach (CoordClient client in _source!.WatchAsync(cancellationToken).ConfigureAwait(false))
        {
            IAsyncEnumerator<T> items = open(client).GetAsyncEnumerator(cancellationToken);
            await using (items.ConfigureAwait(false))
            {
                while (await HasNextAsync(items).ConfigureAwait(false))
                {
                    yield return items.Current;
                }
            }
        }
    }

    private async Task<T> LimitAsync<T>(
        string path, TimeSpan timeout, Func<ICoordClient, WaitLimit, Task<T>> step, bool once,
        CancellationToken cancellationToken)
    {
        using var wait = new WaitLimit(timeout, Options, cancellationToken);
        bool hasBegun = false;
        try
        {
            return await (_client is { } client ? BeginAsync(client) : FollowAsync(BeginAsync, once, wait))
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (wait.Token.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw Steps.Unanswered(_client ?? _source!.Current, path, outcomeUnknown: once && hasBegun);
        }

        Task<T> BeginAsync(ICoordClient client)
        {
            hasBegun = true;
            return step(client, wait);
        }
    }

    private async Task<T> FollowWithoutLimitAsync<T>(
        Func<ICoordClient, Task<T>> step, CancellationToken cancellationToken)
    {
        using var wait = new WaitLimit(cancellationToken);
        return await FollowAsync(step, once: false, wait).ConfigureAwait(false);
    }

    private async Task<T> FollowAsync<T>(Func<ICoordClient, Task<T>> step, bool once, WaitLimit wait)
    {
        CancellationToken cancellationToken = wait.Token;
        cancellationToken.ThrowIfCancellationRequested();
        CoordClient client = _source!.Current is { State: SessionState.Connected } ready
            ? ready
            : await ConnectAsync(wait).ConfigureAwait(false);
        while (true)
        {
            try
            {
                return await step(client).ConfigureAwait(false);
            }
            catch (SessionLostException e) when (!(once && e.OutcomeUnknown))
            {
                // The caller's own code may have used another session. Then no next one would come.
                if (await IsAliveAsync(client, cancellationToken).ConfigureAwait(false))
                {
                    throw;
                }
            }

            await client.WaitForStateAsync(SessionState.Expired, cancellationToken).ConfigureAwait(false);
            client = await _source.WaitForConnectedAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    // If no server has ever answered, its address may be wrong, and the caller gets the error. Otherwise a new leader
    // or owner is on its way, and a caller who would wait for others waits for that too.
    private async Task<CoordClient> ConnectAsync(WaitLimit wait)
    {
        while (true)
        {
            try
            {
                return await _source!.GetAsync(wait.Token).ConfigureAwait(false);
            }
            catch (CoordTimeoutException) when (wait.MayWait && _source!.KnowsServers)
            {
                // The next round has the caller's remaining time.
            }
        }
    }

    private static async Task<bool> IsAliveAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        try
        {
            await client.CatchUpAsync("/", cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (SessionLostException)
        {
            return false;
        }
    }

    private static async Task<bool> HasNextAsync<T>(IAsyncEnumerator<T> items)
    {
        try
        {
            return await items.MoveNextAsync().ConfigureAwait(false);
        }
        catch (SessionLostException)
        {
            return false;
        }
    }
}
