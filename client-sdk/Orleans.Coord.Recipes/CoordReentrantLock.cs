namespace Orleans.Coord.Recipes;

/// <summary>
/// A lock that its holder may take again. Code that runs under the lock, and everything that it calls, gets the lock at
/// once. All others wait as for a <see cref="CoordLock"/>, which uses the same znodes. Safe for concurrent use.
/// </summary>
/// <remarks>
/// The holder is a flow of control, not a thread: whatever the work awaits or starts belongs to it. The lock does not
/// separate tasks that run in parallel under it. The lock is held until the last call under it has ended, which need
/// not be the outermost one. A call that begins after that waits like anybody else. Work runs on its caller's
/// synchronization context or task scheduler.
/// </remarks>
public sealed class CoordReentrantLock : ICoordReentrantLock
{
    private readonly CoordLock _lock;
    private readonly AsyncLocal<Hold?> _held = new();

    /// <summary>Prepares a lock. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode whose children are the contenders; created if it is missing.</param>
    /// <param name="options">Its options; null for the defaults.</param>
    public CoordReentrantLock(ICoordClient client, string path, CoordLockOptions? options = null) =>
        _lock = new(client, path, options);

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the contenders; created if it is missing.</param>
    /// <param name="options">Its options; null for the defaults.</param>
    public CoordReentrantLock(CoordDataSource source, string path, CoordLockOptions? options = null) =>
        _lock = new(source, path, options);

    /// <summary>The znode whose children are the contenders.</summary>
    public string Path => _lock.Path;

    /// <summary>Whether the caller runs under the lock.</summary>
    public bool IsHeld => _held.Value?.Handle.IsHeld == true;

    /// <summary>Runs work under the lock. Waits for the lock, unless the caller already holds it.</summary>
    /// <param name="work">
    /// What to do. Its token is cancelled when the lock is lost or the caller gives up. The handle is that of the
    /// outermost call.
    /// </param>
    /// <param name="cancellationToken">Cancels the call, before or during the work.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task RunAsync(
        Func<CoordHandle, CancellationToken, Task> work, CancellationToken cancellationToken = default) =>
        TryRunAsync(work, Timeout.InfiniteTimeSpan, cancellationToken);

    /// <summary>
    /// Like <see cref="RunAsync"/>, but returns false without any work if the lock is not granted in time.
    /// </summary>
    /// <param name="work">What to do.</param>
    /// <param name="timeout">How long to wait for the lock; zero for one attempt.</param>
    /// <param name="cancellationToken">Cancels the call, before or during the work.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public async Task<bool> TryRunAsync(
        Func<CoordHandle, CancellationToken, Task> work,
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        if (_held.Value is not { } hold || !hold.TryEnter())
        {
            // Continues on the caller's context, where the work belongs.
            if (await _lock.TryAcquireAsync(timeout, cancellationToken).ConfigureAwait(true) is not HeldZnode handle)
            {
                return false;
            }

            // Code that is called from here on sees the hold. The caller does not.
            _held.Value = hold = new(handle);
        }

        Task working = hold.Handle.WorkAsync(work, cancellationToken);
        await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (hold.Leave() ? hold.Handle.ReleaseAfterAsync(working) : working).ConfigureAwait(false);
        return true;
    }

    /// <summary>One attempt of the other overload.</summary>
    /// <param name="work">What to do.</param>
    /// <param name="cancellationToken">Cancels the call, before or during the work.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<bool> TryRunAsync(
        Func<CoordHandle, CancellationToken, Task> work, CancellationToken cancellationToken) =>
        TryRunAsync(work, TimeSpan.Zero, cancellationToken);

    /// <summary>One grant of the lock, and how many calls run under it.</summary>
    private sealed class Hold(HeldZnode handle)
    {
        private readonly Lock _gate = new();
        private int _calls = 1;

        public HeldZnode Handle => handle;

        public bool TryEnter()
        {
            lock (_gate)
            {
                bool enters = _calls > 0 && handle.IsHeld;
                _calls += enters ? 1 : 0;
                return enters;
            }
        }

        /// <summary>Returns true for the last call.</summary>
        public bool Leave()
        {
            lock (_gate)
            {
                return --_calls == 0;
            }
        }
    }
}
