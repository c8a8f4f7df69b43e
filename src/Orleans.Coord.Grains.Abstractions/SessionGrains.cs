namespace Orleans.Coord.Grains;

/// <summary>Finds the grain of a session, and waits for its end.</summary>
public static class SessionGrains
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(200);

    /// <summary>A session of the default tree.</summary>
    /// <param name="grains">An Orleans client, or a silo's grain factory.</param>
    /// <param name="id">The session's id.</param>
    public static IClientSessionGrain GetSession(this IGrainFactory grains, long id)
    {
        ArgumentNullException.ThrowIfNull(grains);
        return grains.GetGrain<IClientSessionGrain>(id);
    }

    /// <summary>A session of a namespace. The name is the extension of the grain's key.</summary>
    /// <param name="grains">An Orleans client, or a silo's grain factory.</param>
    /// <param name="name">The namespace. Two namespaces may give the same id to different sessions.</param>
    /// <param name="id">The session's id.</param>
    public static IClientSessionGrain GetSession(this IGrainFactory grains, string name, long id)
    {
        ArgumentNullException.ThrowIfNull(grains);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
#pragma warning disable CA2263 // The generic method takes an extension only for interfaces whose keys all have one.
        return grains.GetGrain(typeof(IClientSessionGrain), id, name).AsReference<IClientSessionGrain>();
#pragma warning restore CA2263
    }

    /// <summary>
    /// Returns when the session has ended and its ephemeral znodes are deleted. It keeps waiting if the leader fails,
    /// silos leave or members move.
    /// </summary>
    /// <param name="session">The session.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ZnodeException">A credential was refused, or there is no such namespace.</exception>
    public static async Task WaitForEndAsync(
        this IClientSessionGrain session, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(session);
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                if (await session.HasEndedAsync(TimeSpan.MaxValue).WaitAsync(cancellationToken).ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (Exception e) when (ZnodeWatch.IsPassing(e))
            {
                await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
