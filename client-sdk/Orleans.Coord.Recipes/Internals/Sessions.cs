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

    /// <summary>
    /// Runs a step with the current session, and again with the next one if the session is lost. It does not repeat the
    /// step if the outcome of a write is unknown.
    /// </summary>
    public Task<T> RunAsync<T>(Func<ICoordClient, Task<T>> step, CancellationToken cancellationToken) =>
        RunAsync(step, static lost => !lost.OutcomeUnknown, cancellationToken);

    /// <inheritdoc cref="RunAsync{T}(Func{ICoordClient, Task{T}}, CancellationToken)"/>
    public Task RunAsync(Func<ICoordClient, Task> step, CancellationToken cancellationToken) => RunAsync(
        async client =>
        {
            await step(client).ConfigureAwait(false);
            return true;
        },
        cancellationToken);

    /// <summary>
    /// Like <see cref="RunAsync{T}(Func{ICoordClient, Task{T}}, CancellationToken)"/>, for a step that only writes
    /// znodes that end with the session, or whose writes may happen twice. It always repeats the step.
    /// </summary>
    public Task<T> RepeatAsync<T>(Func<ICoordClient, Task<T>> step, CancellationToken cancellationToken) =>
        RunAsync(step, static _ => true, cancellationToken);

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

    private Task<T> RunAsync<T>(
        Func<ICoordClient, Task<T>> step, Func<SessionLostException, bool> again,
        CancellationToken cancellationToken) =>
        _client is { } client ? step(client) : FollowAsync(step, again, cancellationToken);

    private async Task<T> FollowAsync<T>(
        Func<ICoordClient, Task<T>> step, Func<SessionLostException, bool> again,
        CancellationToken cancellationToken)
    {
        // If no server is available at first, the caller gets the error. Later it waits for the next session, however
        // long that takes.
        await _source!.GetAsync(cancellationToken).ConfigureAwait(false);
        await foreach (CoordClient client in _source.WatchAsync(cancellationToken).ConfigureAwait(false))
        {
            try
            {
                return await step(client).ConfigureAwait(false);
            }
            catch (SessionLostException e) when (again(e))
            {
                // The caller's own code may have used another session. Then no next one would come.
                if (await IsAliveAsync(client, cancellationToken).ConfigureAwait(false))
                {
                    throw;
                }
            }
        }

        throw new OperationCanceledException(cancellationToken);
    }

    private static async Task<bool> IsAliveAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        try
        {
            await client.CatchUpAsync("/", cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is SessionLostException or ObjectDisposedException)
        {
            // The source disposes a client when it makes the next one.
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
