namespace Orleans.Coord.Recipes;

/// <summary>
/// A lock with one holder at a time, across processes and machines. It is fair: contenders get it in the order in which
/// they asked. Not re-entrant. Safe for concurrent use: every acquire is a contender of its own.
/// </summary>
public sealed class CoordLock : ICoordLock
{
    private readonly Sessions _sessions;
    private readonly CoordLockOptions _options;

    /// <summary>Prepares a lock. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode whose children are the contenders; created if it is missing.</param>
    /// <param name="options">Its options; null for the defaults.</param>
    public CoordLock(ICoordClient client, string path, CoordLockOptions? options = null)
        : this(new Sessions(client), path, options)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the contenders; created if it is missing.</param>
    /// <param name="options">Its options; null for the defaults.</param>
    public CoordLock(CoordDataSource source, string path, CoordLockOptions? options = null)
        : this(new Sessions(source), path, options)
    {
    }

    private CoordLock(Sessions sessions, string path, CoordLockOptions? options)
    {
        Path = Paths.Checked(path);
        _sessions = sessions;
        _options = options ?? new();
    }

    /// <summary>The znode whose children are the contenders.</summary>
    public string Path { get; }

    /// <summary>Waits for the lock.</summary>
    /// <param name="timeout">How long to wait; null for no limit.</param>
    /// <param name="cancellationToken">Cancels the call, and leaves the line.</param>
    /// <exception cref="TimeoutException">It was not granted in time.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Steps.OrThrowAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), Path);

    /// <inheritdoc cref="AcquireAsync(TimeSpan?, CancellationToken)"/>
    public Task<CoordHandle> AcquireAsync(CancellationToken cancellationToken) => AcquireAsync(null, cancellationToken);

    /// <summary>Takes the lock. Returns null if somebody else still comes first when the time is over.</summary>
    /// <param name="timeout">How long to wait for others. One whole attempt is made even with zero.</param>
    /// <param name="cancellationToken">Cancels the call, and leaves the line.</param>
    /// <exception cref="CoordTimeoutException">No server is available, or it does not answer.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        WaitingLine.TryHoldAsync(_sessions, Path, _options, LockPart.Whole, timeout, cancellationToken);

    /// <summary>One attempt of <see cref="TryAcquireAsync(TimeSpan, CancellationToken)"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordHandle?> TryAcquireAsync(CancellationToken cancellationToken) =>
        TryAcquireAsync(TimeSpan.Zero, cancellationToken);

    /// <summary>Lists the holder, if there is one, and then the waiters, in order.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<IReadOnlyList<LockContender>> GetContendersAsync(CancellationToken cancellationToken = default) =>
        await _sessions.RunAsync(
            Path, (client, token) => new WaitingLine(client, Path, _options).ListAsync(token), cancellationToken)
            .ConfigureAwait(false);

    /// <summary>
    /// Asks the holder to release the lock, like Curator's <c>Revoker</c>: it writes <c>__REVOKE__</c> into the
    /// holder's znode, in place of its identifier. The holder learns of it from
    /// <see cref="CoordHandle.RevocationRequested"/>, and decides.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call. The holder may still have been asked.</param>
    /// <returns>False if nobody holds the lock.</returns>
    /// <exception cref="CoordException">The caller may not write the holder's znode.</exception>
    public Task<bool> RequestRevocationAsync(CancellationToken cancellationToken = default)
    {
        string? asked = null;
        return _sessions.RunAsync(
            Path, (client, token) => client.InsistAsync(() => AskAsync(new(client, Path, _options), token)),
            cancellationToken);

        async Task<bool> AskAsync(WaitingLine line, CancellationToken token)
        {
            if (asked is not null)
            {
                // The answer was lost. If that holder has obeyed, the request must not reach the next one.
                await line.TryRevokeAsync(asked, token).ConfigureAwait(false);
                return true;
            }

            while (await line.ListNamesAsync(token).ConfigureAwait(false) is [string holder, ..])
            {
                asked = holder;
                if (await line.TryRevokeAsync(holder, token).ConfigureAwait(false))
                {
                    return true;
                }

                asked = null;
            }

            return false;
        }
    }
}
