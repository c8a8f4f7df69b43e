namespace Orleans.Coord.Recipes;

/// <summary>
/// Stands for election for as long as it lives, in one session after another. It reports when it leads and when it no
/// longer does. It takes part in the same elections as <see cref="CoordElection"/>. Safe for concurrent use.
/// </summary>
public sealed class CoordLeaderLatch : ICoordLeaderLatch
{
    private readonly Sessions _sessions;
    private readonly CoordLockOptions _options;
    private readonly Refusals _refusals;
    private readonly CallerContext _caller = new();
    private readonly BackgroundLoop _loop;
    private volatile TaskCompletionSource<CoordHandle> _leads = NewSource();

    private CoordLeaderLatch(
        CoordDataSource source, string path, string candidate, LockLayout layout, EventHandler? elected,
        EventHandler? lost)
    {
        Path = path;
        _sessions = new Sessions(source);
        _refusals = new Refusals(source, path);
        _options = CoordLockOptions.ForCandidate(candidate, layout) with { HasPlace = _refusals.Accepted };
        // Set before the latch runs, so that they miss no event.
        (Elected, Lost) = (elected, lost);
        _loop = new(StandAsync);
    }

    /// <summary>
    /// Raised when it becomes the leader, on the synchronization context or task scheduler that started the latch. If a
    /// listener throws, the latch resigns and ends.
    /// </summary>
    public event EventHandler? Elected;

    /// <summary>
    /// Raised when it no longer leads, on the same context. The session or the znode was lost, or the latch was
    /// disposed. The event follows each <see cref="Elected"/>. If you must stop in time, use
    /// <see cref="CoordHandle.HandleLostToken"/>.
    /// </summary>
    public event EventHandler? Lost;

    /// <summary>The znode whose children are the candidates.</summary>
    public string Path { get; }

    /// <summary>Whether it leads. This checks the clock, so it is right even in a process that was paused.</summary>
    public bool IsLeader => Leadership is not null;

    /// <summary>
    /// The current leadership, for its fencing token and for guarded writes; null while another candidate leads.
    /// </summary>
    public CoordHandle? Leadership =>
        _leads.Task is { IsCompletedSuccessfully: true } term && term.Result.IsHeld ? term.Result : null;

    /// <summary>
    /// Completes when it no longer stands for election. It fails with the reason, unless the latch was disposed. Once a
    /// server has accepted the candidate, refusals do not end the latch. It logs them and tries again.
    /// </summary>
    public Task Completion => _loop.Completion;

    /// <summary>Starts to stand for election.</summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the candidates; created if it is missing.</param>
    /// <param name="candidate">This candidate's name, which others can read.</param>
    /// <param name="elected">The first listener of <see cref="Elected"/>. It misses no event.</param>
    /// <param name="lost">The first listener of <see cref="Lost"/>.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public static CoordLeaderLatch Start(
        CoordDataSource source, string path, string candidate, EventHandler? elected = null,
        EventHandler? lost = null) => StartWithLayout(source, path, candidate, LockLayout.Kazoo, elected, lost);

    /// <summary>Starts to stand for an election that is shared with programs that use another library.</summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the candidates; created if it is missing.</param>
    /// <param name="candidate">This candidate's name, which others can read.</param>
    /// <param name="layout">How the election names its znodes.</param>
    /// <param name="elected">The first listener of <see cref="Elected"/>; null for none.</param>
    /// <param name="lost">The first listener of <see cref="Lost"/>; null for none.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public static CoordLeaderLatch StartWithLayout(
        CoordDataSource source, string path, string candidate, LockLayout layout, EventHandler? elected = null,
        EventHandler? lost = null)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(candidate);
        return new(source, Paths.Checked(path), candidate, layout, elected, lost);
    }

    /// <summary>Waits until it leads.</summary>
    /// <param name="cancellationToken">Stops waiting. The latch continues to stand for election.</param>
    /// <returns>The leadership, which may have been lost meanwhile.</returns>
    /// <exception cref="ObjectDisposedException">It was disposed.</exception>
    /// <exception cref="CoordException">It no longer stands for election, because the server refused it.</exception>
    public async Task<CoordHandle> WaitAsync(CancellationToken cancellationToken = default)
    {
        Task<CoordHandle> term = _leads.Task;
        await _loop.WaitForAsync(term, cancellationToken).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(!term.IsCompletedSuccessfully, this);
        return await term.ConfigureAwait(false);
    }

    /// <summary>Resigns if it leads, and no longer stands for election.</summary>
    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private static TaskCompletionSource<CoordHandle> NewSource() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task StandAsync(CancellationToken stop)
    {
        CoordHandle? leadership;
        try
        {
            leadership = await WaitingLine.TryHoldAsync(
                _sessions, Path, _options, LockPart.Leader, Timeout.InfiniteTimeSpan, stop).ConfigureAwait(false);
        }
        catch (CoordException e) when (_refusals.MayPass(e))
        {
            await _refusals.PauseAsync(e, stop).ConfigureAwait(false);
            return;
        }

        if (leadership is not null)
        {
            await LeadAsync(leadership, stop).ConfigureAwait(false);
        }
    }

    private async Task LeadAsync(CoordHandle leadership, CancellationToken stop)
    {
        try
        {
            CancellationToken lost = leadership.HandleLostToken;
            _leads.TrySetResult(leadership);
            bool isAnnounced = false;
            try
            {
                // The caller's context may run this much later, when another candidate leads.
                await _caller.InvokeAsync(() => RaiseIf(isAnnounced = leadership.IsHeld, Elected))
                    .ConfigureAwait(false);
                await Task.Delay(Timeout.Infinite, lost).WaitAsync(stop)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            finally
            {
                _leads = NewSource();
                await _caller.InvokeAsync(() => RaiseIf(isAnnounced, Lost)).ConfigureAwait(false);
            }
        }
        finally
        {
            await ResignAsync((HeldZnode)leadership, stop).ConfigureAwait(false);
        }
    }

    private void RaiseIf(bool happens, EventHandler? handlers) =>
        (happens ? handlers : null)?.Invoke(this, EventArgs.Empty);

    private async Task ResignAsync(HeldZnode leadership, CancellationToken stop)
    {
        CoordException? refusal = leadership.Refusal;
        try
        {
            await leadership.DisposeAsync().ConfigureAwait(false);
        }
        catch (CoordException e)
        {
            // The release goes on in the background.
            refusal = e;
        }

        if (refusal is not null)
        {
            await _refusals.PauseAsync(refusal, stop).ConfigureAwait(false);
        }
    }
}
