using System.Globalization;

namespace Orleans.Coord.Recipes;

/// <summary>
/// A fixed number of places, across processes and machines. Each holder has one. It is fair: contenders get places in
/// the order in which they asked. It shares its places with kazoo's semaphore at the same path.
/// </summary>
/// <remarks>
/// A contender takes a place while there are fewer holders than its own number of places. So a deployment may change
/// that number. While both numbers are in use, at most the larger one holds it.
/// </remarks>
public sealed class CoordSemaphore : ICoordSemaphore
{
    // A waiter's name ends in this, its number of places and the layout's own end.
    private const string PlacesMark = "-of-";

    private readonly Sessions _sessions;
    private readonly CoordLockOptions _options;

    /// <summary>Prepares a semaphore. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode whose children are the holders. The waiters stand at <c>PATH-__lock__</c>.</param>
    /// <param name="places">The number of places.</param>
    /// <param name="identifier">This holder's name, for people and tools; by default its machine and process.</param>
    public CoordSemaphore(ICoordClient client, string path, int places, string identifier = "")
        : this(new Sessions(client), path, places, identifier)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the holders. The waiters stand at <c>PATH-__lock__</c>.</param>
    /// <param name="places">The number of places.</param>
    /// <param name="identifier">This holder's name, for people and tools; by default its machine and process.</param>
    public CoordSemaphore(CoordDataSource source, string path, int places, string identifier = "")
        : this(new Sessions(source), path, places, identifier)
    {
    }

    private CoordSemaphore(Sessions sessions, string path, int places, string identifier)
    {
        Path = Paths.Checked(path);
        ArgumentOutOfRangeException.ThrowIfLessThan(places, 1);
        ArgumentNullException.ThrowIfNull(identifier);
        _sessions = sessions;
        _options = new()
        {
            Identifier = identifier,
            NameNote = string.Create(CultureInfo.InvariantCulture, $"{PlacesMark}{places}"),
        };
        Places = places;
    }

    /// <summary>The znode whose children are the holders.</summary>
    public string Path { get; }

    /// <summary>How many may hold it at a time.</summary>
    public int Places { get; }

    /// <summary>
    /// The library whose semaphore this one shares its path with: <see cref="LockLayout.Kazoo"/> or
    /// <see cref="LockLayout.DistributedLock"/>. See <see cref="CoordLockOptions.Layout"/>.
    /// </summary>
    /// <exception cref="ArgumentException">There is no semaphore in that layout.</exception>
    public LockLayout Layout
    {
        get => _options.Layout;
        init => _options = value is LockLayout.Kazoo or LockLayout.DistributedLock
            ? _options with { Layout = value }
            : throw new ArgumentException($"There is no semaphore in the layout {value}", nameof(Layout));
    }

    private string LinePath => Path + "-__lock__";

    /// <summary>Waits for a place.</summary>
    /// <param name="timeout">How long to wait; null for no limit.</param>
    /// <param name="cancellationToken">Cancels the call, which then leaves nothing behind.</param>
    /// <exception cref="TimeoutException">No place was free in time.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Steps.OrThrowAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), Path);

    /// <inheritdoc cref="AcquireAsync(TimeSpan?, CancellationToken)"/>
    public Task<CoordHandle> AcquireAsync(CancellationToken cancellationToken) => AcquireAsync(null, cancellationToken);

    /// <summary>Takes a place. Returns null if none is free in time.</summary>
    /// <param name="timeout">How long to wait for a place to become free; zero for one attempt.</param>
    /// <param name="cancellationToken">Cancels the call, which then leaves nothing behind.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        _sessions.WaitAsync("semaphore", Path, timeout, EnterAsync, cancellationToken);

    /// <summary>One attempt of <see cref="TryAcquireAsync(TimeSpan, CancellationToken)"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordHandle?> TryAcquireAsync(CancellationToken cancellationToken) =>
        TryAcquireAsync(TimeSpan.Zero, cancellationToken);

    private async Task<CoordHandle?> EnterAsync(ICoordClient client, WaitLimit wait)
    {
        if (Layout == LockLayout.DistributedLock)
        {
            return await new NumberedPlaces(client, Path, Places).EnterAsync(_options.Data, wait).ConfigureAwait(false);
        }

        CancellationToken cancellationToken = wait.Token;
        var line = new WaitingLine(client, LinePath, _options);
        while (true)
        {
            // The numbers of holders and waiters say whether it is worth reading the line, which may be long.
            Task<ZnodeData?> waiters = client.ReadAsync(LinePath, cancellationToken);
            waiters.Forget();
            bool mayPass = (await EnsureAsync(client, cancellationToken).ConfigureAwait(false)).NumChildren
                + ((await waiters.ConfigureAwait(false))?.Stat.NumChildren ?? 0) < Places;
            bool hasPassed = false;
            if (await line.EnterAsync(
                LockPart.Whole, wait,
                movesOn: own => HasRoomAsync(client, own, inAnyOrder: false, cancellationToken),
                passes: async own => hasPassed = mayPass
                    && await HasRoomAsync(client, own, inAnyOrder: true, cancellationToken).ConfigureAwait(false))
                .ConfigureAwait(false) is not { } turn)
            {
                return null;
            }

            CreatedZnode? lease = null;
            try
            {
                if (!hasPassed && !await WaitForPlaceAsync(client, wait).ConfigureAwait(false))
                {
                    return null;
                }

                lease = await Steps.OrUndoAsync(
                    TakeAsync(client, turn), late => OwnNode.UndoAsync(client, late), cancellationToken)
                    .ConfigureAwait(false);
                if (lease is not null)
                {
                    return new HeldZnode(client, lease);
                }
            }
            finally
            {
                // The transaction that creates the lease also deletes the turn.
                if (lease is null)
                {
                    line.LeaveAsync(turn).Forget();
                }
            }
        }
    }

    /// <summary>
    /// Whether this contender and all who come first will find a place without waiting for a holder. One read lists
    /// holders and waiters, so that nobody who moves from the line to a place is counted twice.
    /// </summary>
    /// <remarks>
    /// If they find one in any order, this contender need not wait for its turn. There are never too many holders then:
    /// whichever of them joined the line last has counted all the others, as waiters or as holders.
    /// </remarks>
    private async Task<bool> HasRoomAsync(
        ICoordClient client, CreatedZnode own, bool inAnyOrder, CancellationToken cancellationToken)
    {
        Crowd crowd = await SharedRead<Crowd>.ReadAsync(client, Path, ListAsync, cancellationToken)
            .ConfigureAwait(false);
        (int taken, int limit) = (crowd.Holders ?? 0, int.MaxValue);
        foreach (string waiter in crowd.Line)
        {
            int places = PlacesOf(waiter) ?? crowd.StoredPlaces ?? Places;
            limit = inAnyOrder ? Math.Min(limit, places) : places;
            if (taken++ >= limit)
            {
                return false;
            }

            if (waiter == Paths.NameOf(own.Path))
            {
                return !inAnyOrder || crowd.Holders is not null;
            }
        }

        // Its place is gone, or a read was refused. The wait for its turn finds out.
        return !inAnyOrder;

        async Task<Crowd> ListAsync()
        {
            IReadOnlyList<ReadResult> reads = await client.InsistAsync(() => client.CreateMultiRead()
                .GetChildren(LinePath).Get(Path).ExecuteAsync(CancellationToken.None)).ConfigureAwait(false);
            ZnodeData? stored = (reads[1] as DataResult)?.Node;
            return new(
                stored?.Stat.NumChildren,
                Contender.Order((reads[0] as ChildrenResult)?.Names ?? []),
                int.TryParse(stored?.GetText(), NumberStyles.None, CultureInfo.InvariantCulture, out int n) ? n : null);
        }
    }

    private static int? PlacesOf(string waiter) => waiter.Split(PlacesMark) is [_, string rest]
        && int.TryParse(rest.Split('_')[0], NumberStyles.None, CultureInfo.InvariantCulture, out int places)
        ? places
        : null;

    /// <summary>Only the first waiter runs this, so that each change wakes one waiter.</summary>
    private async Task<bool> WaitForPlaceAsync(ICoordClient client, WaitLimit wait)
    {
        CancellationToken cancellationToken = wait.Token;
        while ((await client.ReadAsync(Path, cancellationToken).ConfigureAwait(false))?.Stat.NumChildren >= Places)
        {
            if (!wait.MayWait)
            {
                return false;
            }

            Watched<ZnodeChildren?> now =
                await client.ListAndWatchAsync(Path, cancellationToken).ConfigureAwait(false);
            if ((now.Value?.Names.Count ?? 0) < Places)
            {
                break;
            }

            await wait.UntilAsync(now.Changed).ConfigureAwait(false);
        }

        return true;
    }

    private Task<CreatedZnode?> TakeAsync(ICoordClient client, CreatedZnode turn)
    {
        string lease = Paths.Join(Path, Paths.Unique());
        return OwnNode.TryCommitAsync(client, lease, _options.Data, () => client.CreateTransaction()
            .Check(turn.Path)
            .Create(lease, _options.Data, CreateMode.Ephemeral)
            .Delete(turn.Path));
    }

    // The znode gets no number of places, because kazoo would refuse to work with any other.
    private async Task<Stat> EnsureAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await client.ReadAsync(Path, cancellationToken).ConfigureAwait(false) is { } node)
            {
                return node.Stat;
            }

            try
            {
                await OwnNode.EnsureAsync(client, Path, _options.PathMode).WaitAsync(cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (CoordException e) when (client.ShouldRetry(e))
            {
                // The next read shows what happened.
            }
        }
    }

    /// <param name="Holders">How many hold a place.</param>
    /// <param name="Line">The waiters' names, in order.</param>
    /// <param name="StoredPlaces">The number in the semaphore's znode, where kazoo keeps its own.</param>
    private sealed record Crowd(int? Holders, List<string> Line, int? StoredPlaces);
}
