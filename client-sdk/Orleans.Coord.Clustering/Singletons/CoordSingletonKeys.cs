using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Adds, lists and removes the keys of the classes that silos have added with <c>AddCoordSingletonByKey</c>. Each key
/// is a singleton, with its own lock, fencing token and state. A key is any text of up to 1,000 bytes in UTF-8. Those
/// silos can inject this, and others after <c>AddCoordSingletonKeys</c>. <see cref="CoordSingletons"/> does the same,
/// and also shows and pauses them. Safe for concurrent use.
/// </summary>
public sealed class CoordSingletonKeys
{
    private readonly CoordSingletons _singletons;

    /// <summary>For a program without Orleans. Sends nothing yet.</summary>
    /// <param name="source">Sessions with the silos' tree, and with their login if they have one.</param>
    /// <param name="serviceId">The silos' <c>ServiceId</c>.</param>
    public CoordSingletonKeys(CoordDataSource source, string serviceId)
        : this(source, serviceId, services: null)
    {
    }

    internal CoordSingletonKeys(CoordDataSource source, string serviceId, IServiceProvider? services)
    {
        ArgumentException.ThrowIfNullOrEmpty(serviceId);
        _singletons = new(source, [SingletonPaths.Of(serviceId)], services);
    }

    /// <summary>Adds a key. Its singleton begins to work on some silo, with the state that was kept for it.</summary>
    /// <param name="grainType">The name in the class's <c>[GrainType]</c>.</param>
    /// <param name="key">The key, which is also the grain's.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if the key was there already.</returns>
    /// <exception cref="KeyNotFoundException">No silo has had such a class yet.</exception>
    /// <exception cref="CoordException">The class has 10,000 keys, or the tree is full.</exception>
    public Task<bool> AddAsync(string grainType, string key, CancellationToken cancellationToken = default) =>
        _singletons.AddAsync(grainType, key, cancellationToken);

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
    public Task<bool> RemoveAsync(
        string grainType, string key, bool keepState, CancellationToken cancellationToken = default) =>
        _singletons.RemoveAsync(grainType, key, keepState, cancellationToken);

    /// <summary>Reads a class's keys, sorted.</summary>
    /// <param name="grainType">The name in the class's <c>[GrainType]</c>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="KeyNotFoundException">No silo has had such a class yet.</exception>
    public Task<IReadOnlyList<string>> ListAsync(string grainType, CancellationToken cancellationToken = default) =>
        _singletons.ListKeyNamesAsync(grainType, cancellationToken);
}
