namespace Orleans.Coord.Recipes;

/// <summary>
/// Several locks held together, or none of them. It waits for them in the order of their paths, so two multi-locks
/// with common locks cannot deadlock. It uses the same znodes as <see cref="CoordLock"/>.
/// </summary>
public sealed class CoordMultiLock : ICoordMultiLock
{
    private readonly Sessions _sessions;
    private readonly CoordLockOptions _options;

    /// <summary>Prepares the locks. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="paths">The locks' paths. A path that is named twice counts once.</param>
    /// <param name="options">The options of the locks; null for the defaults.</param>
    /// <exception cref="ArgumentException">There is no path, or one is not valid.</exception>
    public CoordMultiLock(ICoordClient client, IEnumerable<string> paths, CoordLockOptions? options = null)
        : this(new Sessions(client), paths, options)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="paths">The locks' paths. A path that is named twice counts once.</param>
    /// <param name="options">The options of the locks; null for the defaults.</param>
    /// <exception cref="ArgumentException">There is no path, or one is not valid.</exception>
    public CoordMultiLock(CoordDataSource source, IEnumerable<string> paths, CoordLockOptions? options = null)
        : this(new Sessions(source), paths, options)
    {
    }

    private CoordMultiLock(Sessions sessions, IEnumerable<string> paths, CoordLockOptions? options)
    {
        ArgumentNullException.ThrowIfNull(paths);
        Paths = [.. paths.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        foreach (string path in Paths)
        {
            Recipes.Paths.Checked(path, nameof(paths));
        }

        if (Paths.Count == 0)
        {
            throw new ArgumentException("A multi-lock needs at least one path", nameof(paths));
        }

        _sessions = sessions;
        _options = options ?? new();
    }

    /// <summary>The locks' paths, in the order in which they are taken.</summary>
    public IReadOnlyList<string> Paths { get; }

    /// <summary>Waits for all locks.</summary>
    /// <param name="timeout">How long to wait for all locks together; null for no limit.</param>
    /// <param name="cancellationToken">Cancels the call, which then leaves nothing behind.</param>
    /// <exception cref="TimeoutException">Not all locks were granted in time.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordMultiHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Steps.OrThrowAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), Paths[0]);

    /// <inheritdoc cref="AcquireAsync(TimeSpan?, CancellationToken)"/>
    public Task<CoordMultiHandle> AcquireAsync(CancellationToken cancellationToken) =>
        AcquireAsync(null, cancellationToken);

    /// <summary>Takes all locks. Returns null if not all are granted in time.</summary>
    /// <param name="timeout">How long to wait for all locks together; zero for one attempt.</param>
    /// <param name="cancellationToken">Cancels the call, which then leaves nothing behind.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordMultiHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        _sessions.WaitAsync("multi_lock", Paths[0], timeout, TakeAllAsync, cancellationToken);

    /// <summary>One attempt of <see cref="TryAcquireAsync(TimeSpan, CancellationToken)"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordMultiHandle?> TryAcquireAsync(CancellationToken cancellationToken) =>
        TryAcquireAsync(TimeSpan.Zero, cancellationToken);

    private async Task<CoordMultiHandle?> TakeAllAsync(ICoordClient client, WaitLimit wait)
    {
        var taken = new List<CoordHandle>(Paths.Count);
        bool all = false;
        try
        {
            while (taken.Count < Paths.Count)
            {
                CoordHandle? handle = await new WaitingLine(client, Paths[taken.Count], _options)
                    .HoldAsync(LockPart.Whole, wait).ConfigureAwait(false);
                if (handle is null)
                {
                    return null;
                }

                taken.Add(handle);
                // Two single attempts could each get a part of the rest, and both fail. So those keep to the order.
                if (taken.Count == 1 && Paths.Count > 2 && wait.MayWait)
                {
                    await TryRestAsync(client, taken, wait.Token).ConfigureAwait(false);
                }
                else if (taken.Count == Paths.Count
                    && !await AreHeldAsync(client, taken, wait.Token).ConfigureAwait(false))
                {
                    // Somebody deleted one while this call waited for a later one. The order allows only a new start.
                    GiveBack(taken);
                }
            }

            all = true;
            return new HeldLocks(client, taken);
        }
        finally
        {
            if (!all)
            {
                GiveBack(taken);
            }
        }
    }

    // Locks are usually free, so one attempt at all the rest saves a round of writes for each. It keeps only those
    // before the first that it did not get. To wait for that one with a later one in hand could end in a deadlock.
    private async Task TryRestAsync(ICoordClient client, List<CoordHandle> taken, CancellationToken cancellationToken)
    {
        using var once = new WaitLimit(cancellationToken) { IsOver = true };
        Task<CoordHandle?>[] attempts =
            [.. Paths.Skip(1).Select(path => new WaitingLine(client, path, _options).HoldAsync(LockPart.Whole, once))];
        // An error comes again when the caller reaches that lock.
        await ((Task)Task.WhenAll(attempts)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        CoordHandle?[] handles =
            Array.ConvertAll(attempts, static attempt => attempt.IsCompletedSuccessfully ? attempt.Result : null);
        taken.AddRange(handles.TakeWhile(static handle => handle is not null)!);
        GiveBack([.. handles.SkipWhile(static handle => handle is not null).OfType<CoordHandle>()]);
        cancellationToken.ThrowIfCancellationRequested();
    }

    // The server that granted the last lock has applied every earlier delete, so plain reads are enough.
    private static async Task<bool> AreHeldAsync(
        ICoordClient client, List<CoordHandle> taken, CancellationToken cancellationToken)
    {
        ZnodeData?[] nodes = await Task.WhenAll(
            taken.SkipLast(1).Select(handle => client.ReadAsync(handle.Path, cancellationToken))).ConfigureAwait(false);
        return nodes.Zip(taken).All(static pair => pair.First?.Stat.Czxid == pair.Second.FencingToken);
    }

    private static void GiveBack(List<CoordHandle> taken)
    {
        taken.ForEach(static handle => handle.DisposeAsync().AsTask().Forget());
        taken.Clear();
    }
}
