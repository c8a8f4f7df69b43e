namespace Orleans.Coord.Recipes;

/// <summary>
/// Lets a fixed number of participants begin together and end together. Each participant needs its own instance. When
/// all have left, it can be entered again.
/// </summary>
public sealed class CoordDoubleBarrier : ICoordDoubleBarrier
{
    private const string ReadyName = "ready";
    private readonly Sessions _sessions;
    private readonly string _ready;
    private Place? _own;
    private Task _leaving = Task.CompletedTask;
    private volatile bool _isLeavingForbidden;
    private HashSet<string> _round = [];

    /// <summary>Prepares a double barrier. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode whose children are the participants; created if it is missing.</param>
    /// <param name="participants">The number of participants, the same everywhere.</param>
    public CoordDoubleBarrier(ICoordClient client, string path, int participants)
        : this(new Sessions(client), path, participants)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the participants; created if it is missing.</param>
    /// <param name="participants">The number of participants, the same everywhere.</param>
    public CoordDoubleBarrier(CoordDataSource source, string path, int participants)
        : this(new Sessions(source), path, participants)
    {
    }

    private CoordDoubleBarrier(Sessions sessions, string path, int participants)
    {
        Path = Paths.Checked(path);
        ArgumentOutOfRangeException.ThrowIfLessThan(participants, 1);
        _sessions = sessions;
        _ready = Paths.Join(path, ReadyName);
        Participants = participants;
    }

    /// <summary>The znode whose children are the participants.</summary>
    public string Path { get; }

    /// <summary>How many take part.</summary>
    public int Participants { get; }

    /// <summary>Waits until all participants have entered.</summary>
    /// <param name="timeout">How long to wait; null for no limit.</param>
    /// <param name="cancellationToken">Cancels the call. This participant then does not take part.</param>
    /// <exception cref="InvalidOperationException">This participant has already entered.</exception>
    /// <exception cref="TimeoutException">Not all participants entered in time.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public async Task EnterAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        if (_own is not null)
        {
            throw new InvalidOperationException("This participant has already entered");
        }

        Task<Place?> entering = _sessions.WaitAsync(
            "double_barrier", Path, timeout ?? Timeout.InfiniteTimeSpan, JoinAsync, cancellationToken);
        _own = await Steps.OrThrowAsync(entering, Path).ConfigureAwait(false);
    }

    /// <inheritdoc cref="EnterAsync(TimeSpan?, CancellationToken)"/>
    public Task EnterAsync(CancellationToken cancellationToken) => EnterAsync(null, cancellationToken);

    /// <summary>Waits until all participants have left, or were lost with their sessions.</summary>
    /// <param name="cancellationToken">Stops waiting. This participant has left anyway.</param>
    /// <exception cref="InvalidOperationException">This participant has not entered.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public async Task LeaveAsync(CancellationToken cancellationToken = default)
    {
        Place own = _own ?? throw new InvalidOperationException("This participant has not entered");
        _own = null;
        try
        {
            await RecipeTelemetry.WaitAsync(
                "double_barrier", Path, cancellationToken,
                token => _sessions.WaitAsync(client => WaitForOthersAsync(client, own.Znode, token), token))
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _isLeavingForbidden = e is CoordException { Code: CoordErrorCode.NoAuth };
            _leaving = LeaveAtOnceAsync(own);
            _leaving.Forget();
            throw;
        }
    }

    // The last participant must close the round, even if it does not wait. Otherwise the next one would enter alone.
    private async Task LeaveAtOnceAsync(Place own)
    {
        Task<ZnodeData?> ready = own.Client.ReadAsync(_ready, CancellationToken.None);
        ready.Forget();
        await OwnNode.DeletePatientlyAsync(own.Client, own.Znode.Path, czxid: null).ConfigureAwait(false);
        long? czxid = (await ready.ConfigureAwait(false))?.Stat.Czxid;
        await OwnNode.RepeatPatientlyAsync(own.Client, () => EndRoundIfLastAsync(own, czxid)).ConfigureAwait(false);
    }

    private async Task EndRoundIfLastAsync(Place own, long? readyCzxid)
    {
        try
        {
            ZnodeChildren? children = await own.Client.ListAsync(Path, CancellationToken.None).ConfigureAwait(false);
            // Others may have begun another round meanwhile.
            ZnodeData? now = await own.Client.ReadAsync(_ready, CancellationToken.None).ConfigureAwait(false);
            if (!MembersOf(children).Overlaps(_round) && now?.Stat.Czxid == readyCzxid)
            {
                await EndRoundAsync(own.Client, own.Znode, isPresent: false, children).ConfigureAwait(false);
            }
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            _isLeavingForbidden = true;
            throw;
        }
    }

    private async Task<Place?> JoinAsync(ICoordClient client, WaitLimit wait)
    {
        CancellationToken cancellationToken = wait.Token;
        if (_isLeavingForbidden && !_leaving.IsCompleted)
        {
            throw new CoordException(
                CoordErrorCode.NoAuth, Path, $"This participant could not leave {Path} yet. Allow deletes there");
        }

        await _leaving.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        CreatedZnode? own = null;
        try
        {
            do
            {
                own = await Steps.OrUndoAsync(
                    OwnNode.TryCreateAsync(client, Paths.Join(Path, Paths.Unique()), default, CreateMode.Container),
                    late => OwnNode.UndoAsync(client, late), cancellationToken)
                    .ConfigureAwait(false);
            }
            while (own is not null && !await WaitForReadyAsync(client, own, wait).ConfigureAwait(false));

            return own is null ? null : new Place(client, own);
        }
        catch
        {
            OwnNode.UndoAsync(client, own).Forget();
            throw;
        }
    }

    // Returns false if somebody has deleted this participant's znode. The others would never count it then.
    private async Task<bool> WaitForReadyAsync(ICoordClient client, CreatedZnode own, WaitLimit wait)
    {
        CancellationToken cancellationToken = wait.Token;
        bool announced = false;
        while (true)
        {
            Watched<Stat?> ready = await client.LookAndWatchAsync(_ready, cancellationToken).ConfigureAwait(false);
            _round = MembersOf(await client.ListAsync(Path, cancellationToken).ConfigureAwait(false));
            if (announced || ready.Value is not null)
            {
                return true;
            }

            if (_round.Count >= Participants)
            {
                // Ephemeral, so that it does not let the next participants pass if all of these crash.
                await OwnNode.TryCreateAsync(client, _ready, default, CreateMode.Container).WaitAsync(cancellationToken)
                    .ConfigureAwait(false);
                return true;
            }

            if (!wait.MayWait)
            {
                throw new TimeoutException($"Only {_round.Count} of {Participants} have entered in time: {Path}");
            }

            if (await client.ReadAndWatchAsync(own.Path, cancellationToken).ConfigureAwait(false) is not { } self)
            {
                return false;
            }

            // The znode may be gone again before this participant looks. It is enough that it existed.
            Task<WatchEvent> change = Task.WhenAny(ready.Changed, self.Changed).Unwrap();
            await wait.UntilAsync(change).ConfigureAwait(false);
            announced = change.IsCompleted && (await change.ConfigureAwait(false)).Kind == WatchEventKind.Created;
        }
    }

    /// <summary>
    /// The lowest participant waits for the highest, again and again, and leaves last. The others leave at once and
    /// wait for the lowest.
    /// </summary>
    private async Task<bool> WaitForOthersAsync(
        ICoordClient client, CreatedZnode own, CancellationToken cancellationToken)
    {
        string self = Paths.NameOf(own.Path);
        while (true)
        {
            ZnodeChildren? children = await client.ListAsync(Path, cancellationToken).ConfigureAwait(false);
            // Participants that left quickly may already have entered the next round.
            string[] present = [.. MembersOf(children).Where(_round.Contains).Order(StringComparer.Ordinal)];
            bool isPresent = present.Contains(self);
            if (present.Length == (isPresent ? 1 : 0))
            {
                await EndRoundAsync(client, own, isPresent, children).ConfigureAwait(false);
                return true;
            }

            string awaited = present[0] == self ? present[^1] : present[0];
            if (isPresent && present[0] != self)
            {
                await OwnNode.DeleteAsync(client, own.Path).ConfigureAwait(false);
            }

            Watched<ZnodeData>? other = await client
                .ReadAndWatchAsync(Paths.Join(Path, awaited), cancellationToken).ConfigureAwait(false);
            if (other is { } still)
            {
                await still.Changed.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task EndRoundAsync(ICoordClient client, CreatedZnode own, bool isPresent, ZnodeChildren? children)
    {
        // The order matters: when others see that this participant is gone, the round must already be closed.
        if (children?.Names.Contains(ReadyName) == true)
        {
            await client.InsistAsync(() => client.TryDeleteAsync(_ready)).ConfigureAwait(false);
        }

        if (isPresent)
        {
            await OwnNode.DeleteAsync(client, own.Path).ConfigureAwait(false);
        }
    }

    private static HashSet<string> MembersOf(ZnodeChildren? children) =>
        [.. (children?.Names ?? []).Where(static name => name != ReadyName)];

    /// <summary>A participant's znode, and the session that owns it.</summary>
    private sealed record Place(ICoordClient Client, CreatedZnode Znode);
}
