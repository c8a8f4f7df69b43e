using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Adds, lists and removes the keys of the classes that silos have added with <c>AddCoordSingletonByKey</c>. Each key
/// is a singleton, with its own lock, fencing token and state. A key is any text of up to 1,000 bytes in UTF-8. Those
/// silos can inject this, and others after <c>AddCoordSingletonKeys</c>. Safe for concurrent use.
/// </summary>
public sealed class CoordSingletonKeys
{
    private readonly CoordDataSource _source;
    private readonly SingletonPaths _paths;

    /// <summary>For a program without Orleans. Sends nothing yet.</summary>
    /// <param name="source">Sessions with the silos' tree, and with their login if they have one.</param>
    /// <param name="serviceId">The silos' <c>ServiceId</c>.</param>
    public CoordSingletonKeys(CoordDataSource source, string serviceId)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentException.ThrowIfNullOrEmpty(serviceId);
        (_source, _paths) = (source, SingletonPaths.Of(serviceId));
    }

    /// <summary>Finds this silo's singletons; null outside a silo that has some.</summary>
    internal Func<SingletonKeeper?>? Keeper { get; init; }

    /// <summary>Adds a key. Its singleton begins to work on some silo, with the state that was kept for it.</summary>
    /// <param name="grainType">The name in the class's <c>[GrainType]</c>.</param>
    /// <param name="key">The key, which is also the grain's.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if the key was there already.</returns>
    /// <exception cref="KeyNotFoundException">No silo has had such a class yet.</exception>
    /// <exception cref="CoordException">The class has 10,000 keys, or the tree is full.</exception>
    public async Task<bool> AddAsync(string grainType, string key, CancellationToken cancellationToken = default)
    {
        WorkKeys.NameOf(key);
        CoordClient client = await ClientOfAsync(grainType, cancellationToken).ConfigureAwait(false);
        return await new SingletonZnodes(client, _paths, grainType, key)
            .AddAsync(_source.Options.AclOfStates(), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Removes a key, and waits until its work has stopped. Its state cannot be written any more. A singleton that
    /// removes its own key must pass its <c>lost</c> token, or it would wait for itself.
    /// </summary>
    /// <param name="grainType">The name in the class's <c>[GrainType]</c>.</param>
    /// <param name="key">The key.</param>
    /// <param name="keepState">Whether the state stays, for when the key is added again. If not, it is deleted, also
    /// if an earlier removal has kept it.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if there was no such key.</returns>
    /// <exception cref="KeyNotFoundException">No silo has had such a class yet.</exception>
    /// <exception cref="TimeoutException">The key is removed, but its work still holds the lock. Call this again to
    /// wait longer.</exception>
    public async Task<bool> RemoveAsync(
        string grainType, string key, bool keepState, CancellationToken cancellationToken = default)
    {
        WorkKeys.NameOf(key);
        CoordClient client = await ClientOfAsync(grainType, cancellationToken).ConfigureAwait(false);
        var znodes = new SingletonZnodes(client, _paths, grainType, key);
        bool wasThere = await znodes.RemoveAsync(keepState, cancellationToken).ConfigureAwait(false);

        // A silo that has crashed keeps its locks for a session's time-out.
        TimeSpan patience = _source.Options.OperationTimeout + _source.Options.SessionTimeout;
        using var time = new CancellationTokenSource(patience, _source.Options.TimeProvider);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, time.Token);
        try
        {
            await znodes.WaitForEndAsync(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"The key '{key}' of the singleton '{grainType}' is removed, but after {patience} its work still holds "
                + "the lock. Make RunAsync obey its token.", e);
        }

        await znodes.CleanUpAsync(cancellationToken).ConfigureAwait(false);
        return wasThere;
    }

    /// <summary>Reads a class's keys, sorted.</summary>
    /// <param name="grainType">The name in the class's <c>[GrainType]</c>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="KeyNotFoundException">No silo has had such a class yet.</exception>
    public async Task<IReadOnlyList<string>> ListAsync(string grainType, CancellationToken cancellationToken = default)
    {
        CoordClient client = await ClientOfAsync(grainType, cancellationToken).ConfigureAwait(false);
        return await WorkKeys.ListAsync(client, _paths.KeysOf(grainType), cancellationToken).ConfigureAwait(false);
    }

    // A name with a typing error would otherwise collect keys that never run.
    private async Task<CoordClient> ClientOfAsync(string grainType, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(grainType);
        if (Keeper?.Invoke()?.ClassOf(grainType) is { } own)
        {
            // The silo may not have started yet.
            await own.ClaimAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        CoordClient client = await _source.GetAsync(cancellationToken).ConfigureAwait(false);
        string keys = _paths.KeysOf(grainType);
        Stat? found = await client.ExistsAsync(keys, cancellationToken).ConfigureAwait(false)
            ?? await client.ExistsAsync(keys, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
        return found is not null ? client : throw new KeyNotFoundException(
            $"No silo has had a singleton '{grainType}' with keys, so {keys} does not exist. Check the name in "
            + "[GrainType] and the ServiceId, and start a silo that calls AddCoordSingletonByKey for the class.");
    }
}
