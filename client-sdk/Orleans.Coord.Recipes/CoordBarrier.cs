namespace Orleans.Coord.Recipes;

/// <summary>
/// A barrier that makes everybody wait while it is set. It is set while its znode exists, as in kazoo and Curator.
/// </summary>
public sealed class CoordBarrier : ICoordBarrier
{
    private readonly Sessions _sessions;

    /// <summary>Prepares a barrier. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The barrier's znode.</param>
    public CoordBarrier(ICoordClient client, string path)
        : this(new Sessions(client), path)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode that stands for the barrier.</param>
    public CoordBarrier(CoordDataSource source, string path)
        : this(new Sessions(source), path)
    {
    }

    private CoordBarrier(Sessions sessions, string path)
    {
        Path = Paths.Checked(path);
        _sessions = sessions;
    }

    /// <summary>The znode that stands for the barrier.</summary>
    public string Path { get; }

    /// <summary>Sets the barrier. It stays when this client ends.</summary>
    /// <param name="cancellationToken">Stops waiting. The barrier may still be set.</param>
    public Task SetAsync(CancellationToken cancellationToken = default) =>
        _sessions.RunAsync(
            Path,
            async (client, token) =>
            {
                await client.EnsurePathAsync(Path, token).ConfigureAwait(false);
                return true;
            },
            cancellationToken);

    /// <summary>Removes the barrier, so that everybody who waits continues.</summary>
    /// <param name="cancellationToken">Stops waiting. The barrier may still be removed.</param>
    public Task RemoveAsync(CancellationToken cancellationToken = default) =>
        RemoveAsync(_sessions, Path, cancellationToken);

    /// <summary>
    /// Waits until the barrier is not set. If <see cref="SetAsync"/> was acknowledged before the call, the call sees
    /// the barrier, whichever server the client is connected to.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task WaitAsync(CancellationToken cancellationToken = default) => RecipeTelemetry.WaitAsync(
        "barrier", Path, cancellationToken, token => _sessions.WaitAsync(client => WaitAsync(client, token), token));

    /// <summary>Deletes the znode. After a lost answer, it tries again only if the same znode is still there.</summary>
    internal static Task RemoveAsync(Sessions sessions, string path, CancellationToken cancellationToken)
    {
        long? czxid = null;
        return sessions.RunAsync(
            path, (client, token) => client.InsistAsync(() => TryAsync(client, token)), cancellationToken);

        async Task<bool> TryAsync(ICoordClient client, CancellationToken token)
        {
            await client.CatchUpAsync(path, token).ConfigureAwait(false);
            if (await client.ExistsAsync(path, token).ConfigureAwait(false) is not { } stat
                || stat.Czxid != (czxid ??= stat.Czxid))
            {
                return false;
            }

            await client.TryDeleteSameAsync(path, stat, token).ConfigureAwait(false);
            return true;
        }
    }

    private async Task<bool> WaitAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        await client.CatchUpAsync(Path, cancellationToken).ConfigureAwait(false);
        while (await client.ReadAndWatchAsync(Path, cancellationToken).ConfigureAwait(false) is { } barrier)
        {
            await barrier.Changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        return true;
    }
}
