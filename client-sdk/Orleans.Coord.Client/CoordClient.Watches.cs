using System.Runtime.CompilerServices;

namespace Orleans.Coord.Client;

/// <content>Reads that set watches, and streams of changes.</content>
public sealed partial class CoordClient
{
    private static readonly Task<WatchEvent> _never = new TaskCompletionSource<WatchEvent>().Task;

    /// <inheritdoc/>
    public async Task<Watched<Stat?>> ExistsAndWatchAsync(string path, CancellationToken cancellationToken = default)
    {
        string serverPath = _root.ToServer(path);
        Task<WatchEvent>? changed = null;
        var request = new Request<ExistsOperation, Stat>(new(serverPath))
        {
            Watch = OneShotKind.Exist,
            Answered = (code, _) => changed = code switch
            {
                CoordErrorCode.Ok => _session.Watches.AddOneShot(OneShotKind.Data, serverPath, path),
                CoordErrorCode.NoNode => _session.Watches.AddOneShot(OneShotKind.Exist, serverPath, path),
                _ => null,
            },
        };
        CoordResult<Stat> result = await SendRequestAsync(request, cancellationToken).ConfigureAwait(false);
        result.OrThrow(path, CoordErrorCode.NoNode);
        return new(result.Succeeded ? result.Value : null, changed!);
    }

    /// <inheritdoc/>
    public Task<Watched<ZnodeData?>> GetAndWatchAsync(string path, CancellationToken cancellationToken = default) =>
        WatchOrAwaitAsync<GetOperation, ZnodeData>(path, static at => new(at), OneShotKind.Data, cancellationToken);

    /// <inheritdoc/>
    public Task<Watched<ZnodeData>?> TryGetAndWatchAsync(string path, CancellationToken cancellationToken = default) =>
        TryWatchAsync<GetOperation, ZnodeData>(path, static at => new(at), OneShotKind.Data, cancellationToken);

    /// <inheritdoc/>
    public Task<Watched<ZnodeChildren?>> GetChildrenAndWatchAsync(
        string path, CancellationToken cancellationToken = default) =>
        WatchOrAwaitAsync<ChildrenOperation, ZnodeChildren>(
            path, static at => new(at), OneShotKind.Children, cancellationToken);

    /// <summary>Asks the server who is before a contender for a lock.</summary>
    /// <param name="path">The lock's znode.</param>
    /// <param name="name">The contender's name, or a beginning that no other has.</param>
    /// <param name="watch">Whether the caller waits for changes.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>
    /// <see cref="CoordErrorCode.NoNode"/> if the contender is not there. <see cref="CoordErrorCode.BadArguments"/> if
    /// the line is too long for the server, and <see cref="CoordErrorCode.Unimplemented"/> if it cannot tell at all:
    /// list the children instead.
    /// </returns>
    internal async Task<CoordResult<PlaceInLine>> TryGetTurnAsync(
        string path, string name, bool watch, CancellationToken cancellationToken)
    {
        string serverPath = _root.ToServer(path);
        var seen = new List<Watched<Stat>>();
        int ahead = 0;
        var request = new Request<TurnOperation, TurnAnswer>(new(serverPath, name, watch))
        {
            Answered = (code, answer) =>
            {
                ahead = answer.Ahead;
                foreach ((string contender, Stat stat) in code == CoordErrorCode.Ok ? answer.Contenders : [])
                {
                    seen.Add(new(stat, watch && ahead > 0
                        ? _session.Watches.AddOneShot(
                            OneShotKind.Data, Join(serverPath, contender), Join(path, contender))
                        : _never));
                }
            },
        };
        try
        {
            CoordResult<TurnAnswer> result =
                await SendRequestAsync(request, cancellationToken).ConfigureAwait(false);
            return seen.Count == 0
                ? new(result.Code, null)
                : new(result.Code, new(
                    ahead, seen[0], seen.Count > 1 ? seen[1] : null, seen.Count > 2 ? seen[2] : null));
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.Unimplemented)
        {
            return new(e.Code, null);
        }

        static string Join(string parent, string child) => parent == "/" ? parent + child : $"{parent}/{child}";
    }

    /// <inheritdoc/>
    public async Task RemoveWatchesAsync(string path, CancellationToken cancellationToken = default)
    {
        string serverPath = _root.ToServer(path);
        // Each attempt looks for streams again, because one may have begun since the last.
        CoordResult<Nothing> removed = await InsistAsync(() =>
            _session.Watches.RemoveOneShots(serverPath, () => Unwatch(serverPath))?.WaitAsync(cancellationToken)
            ?? Task.FromResult(new CoordResult<Nothing>(CoordErrorCode.Ok, default))).ConfigureAwait(false);
        removed.OrThrow(path, CoordErrorCode.NoWatcher);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<ZnodeData?> WatchDataAsync(string path, CancellationToken cancellationToken = default) =>
        FollowAsync(path, GetAndWatchAsync, static node => node?.Stat.Mzxid, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<ZnodeChildren?> WatchChildrenAsync(
        string path, CancellationToken cancellationToken = default) =>
        FollowAsync(
            path, GetChildrenAndWatchAsync, static list => (list?.Stat.Pzxid, list?.Stat.Czxid), cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<WatchEvent> WatchAsync(
        string path,
        WatchScope scope = WatchScope.Znode,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var buffer = new WatchBuffer(path, _root, _session.Options.WatchBufferCapacity);
        await foreach (WatchEvent what in SignalsAsync(path, [scope], buffer, cancellationToken).ConfigureAwait(false))
        {
            yield return what;
        }
    }

    /// <summary>
    /// Like <see cref="WatchAsync"/> for a subtree. Between two events of the stream, the consumer may take those that
    /// wait from the buffer. An event is there before any newer answer completes.
    /// </summary>
    internal IAsyncEnumerable<WatchEvent> WatchSubtreeAsync(
        string path, int capacity, out WatchBuffer buffer, CancellationToken cancellationToken)
    {
        buffer = new(path, _root, Math.Max(capacity, _session.Options.WatchBufferCapacity));
        return SignalsAsync(path, [WatchScope.Subtree], buffer, cancellationToken);
    }

    /// <summary>
    /// Like <see cref="WatchSubtreeAsync"/>, and also reports that the znode's children have changed. That event comes
    /// even for a child that the session may not read. ZooKeeper before 3.9 cannot keep both watches.
    /// </summary>
    internal IAsyncEnumerable<WatchEvent> WatchBothScopesAsync(
        string path, out WatchBuffer buffer, CancellationToken cancellationToken)
    {
        buffer = new(path, _root, _session.Options.WatchBufferCapacity);
        return SignalsAsync(path, [WatchScope.Subtree, WatchScope.Znode], buffer, cancellationToken);
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<WatchEvent> WatchSinceAsync(
        string path,
        long sinceZxid,
        WatchScope scope = WatchScope.Subtree,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        // One waiting signal is enough: it stands for everything that happened before it is taken.
        var buffer = new WatchBuffer(path, _root, capacity: 1);
        await foreach (WatchEvent _ in SignalsAsync(path, [scope], buffer, cancellationToken).ConfigureAwait(false))
        {
            // Skips the quiet time, because others' writes may have pushed it out of the history.
            sinceZxid = Math.Max(sinceZxid, buffer.QuietUntil);
            bool more = true;
            while (more)
            {
                ChangePortion portion = await ReadPortionAsync(path, sinceZxid, scope, cancellationToken)
                    .ConfigureAwait(false);
                foreach (WatchEvent change in portion.Changes)
                {
                    yield return change;
                }

                sinceZxid = Math.Max(sinceZxid, portion.UpTo);
                more = portion.HasMore;
            }
        }
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<WatchEvent> ReadChangesAsync(
        string path,
        long sinceZxid,
        WatchScope scope = WatchScope.Subtree,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        bool more = true;
        while (more)
        {
            ChangePortion portion =
                await ReadPortionAsync(path, sinceZxid, scope, cancellationToken).ConfigureAwait(false);
            foreach (WatchEvent change in portion.Changes)
            {
                yield return change;
            }

            sinceZxid = Math.Max(sinceZxid, portion.UpTo);
            more = portion.HasMore;
        }
    }

    // Returns null, and sets no watch, if the znode does not exist.
    private async Task<Watched<T>?> TryWatchAsync<TOperation, T>(
        string path, Func<string, TOperation> operationAt, OneShotKind kind, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T>
    {
        string serverPath = _root.ToServer(path);
        Task<WatchEvent>? changed = null;
        var request = new Request<TOperation, T>(operationAt(serverPath))
        {
            Watch = kind,
            Answered = (code, _) =>
                changed = code == CoordErrorCode.Ok ? _session.Watches.AddOneShot(kind, serverPath, path) : null,
        };
        CoordResult<T> result = await SendRequestAsync(request, cancellationToken).ConfigureAwait(false);
        result.OrThrow(path, CoordErrorCode.NoNode);
        return result.Succeeded ? new(result.Value, changed!) : null;
    }

    // Watches for the znode's creation if it does not exist.
    private async Task<Watched<T?>> WatchOrAwaitAsync<TOperation, T>(
        string path, Func<string, TOperation> operationAt, OneShotKind kind, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T>
    {
        while (true)
        {
            if (await TryWatchAsync<TOperation, T>(path, operationAt, kind, cancellationToken).ConfigureAwait(false)
                is { } present)
            {
                return new(present.Value, present.Changed);
            }

            // Reading a missing znode sets no watch. Asking whether it exists does, unless it was created meanwhile.
            Watched<Stat?> missing = await ExistsAndWatchAsync(path, cancellationToken).ConfigureAwait(false);
            if (missing.Value is null)
            {
                return new(default, missing.Changed);
            }
        }
    }

    // Yields the first value, and then each one of another version.
    private static async IAsyncEnumerable<T> FollowAsync<T, TVersion>(
        string path,
        Func<string, CancellationToken, Task<Watched<T>>> read,
        Func<T, TVersion> versionOf,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for ((bool first, TVersion? last) = (true, default); ; first = false)
        {
            Watched<T> now = await InsistAsync(() => read(path, cancellationToken)).ConfigureAwait(false);
            if (first || !Equals(versionOf(now.Value), last))
            {
                yield return now.Value;
            }

            last = versionOf(now.Value);
            await now.Changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private Task<ChangePortion> ReadPortionAsync(
        string path, long sinceZxid, WatchScope scope, CancellationToken cancellationToken)
    {
        var ask = new ChangesOperation(_root.ToServer(path), scope, sinceZxid, _root);
        return InsistAsync(() => SendOrThrowAsync<ChangesOperation, ChangePortion>(ask, path, cancellationToken));
    }

    /// <summary>Unlike a single read, a stream continues as long as the session lives.</summary>
    private static async Task<T> InsistAsync<T>(Func<Task<T>> read)
    {
        while (true)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (CoordException e) when (e.Code is CoordErrorCode.ConnectionLoss or CoordErrorCode.OperationTimeout)
            {
                // Try again, on the next connection.
            }
        }
    }

    /// <summary>Sets persistent watches that fill the buffer, and streams the buffer's events.</summary>
    private async IAsyncEnumerable<WatchEvent> SignalsAsync(
        string path, WatchScope[] scopes, WatchBuffer buffer,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string serverPath = _root.ToServer(path);
        try
        {
            foreach (WatchScope scope in scopes)
            {
                (await AddWatchAsync(serverPath, scope, buffer, cancellationToken).ConfigureAwait(false)).OrThrow(path);
            }

            await foreach (WatchEvent what in buffer.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return what;
            }
        }
        finally
        {
            foreach (WatchScope scope in scopes)
            {
                _session.Watches.RemoveStream(scope, serverPath, buffer, () => Unwatch(serverPath));
            }
        }
    }

    private Task<CoordResult<Nothing>> AddWatchAsync(
        string serverPath, WatchScope scope, WatchBuffer buffer, CancellationToken cancellationToken)
    {
        Task<CoordResult<Nothing>>? queued = null;
        _session.Watches.AddStream(
            scope, serverPath, buffer, () => queued = SendAddWatch(serverPath, scope, buffer));
        return InsistAsync(() =>
        {
            Task<CoordResult<Nothing>> adding = queued ?? SendAddWatch(serverPath, scope, buffer);
            queued = null;
            return adding.WaitAsync(cancellationToken);
        });
    }

    private Task<CoordResult<Nothing>> SendAddWatch(string serverPath, WatchScope scope, WatchBuffer buffer) =>
        _session.SendOwn(new Request<AddWatchOperation, Nothing>(new(serverPath, scope))
        {
            Answered = (code, _) =>
            {
                if (code == CoordErrorCode.Ok)
                {
                    buffer.Arm();
                }
            },
        });

    private Task<CoordResult<Nothing>> Unwatch(string serverPath) =>
        _session.SendOwn(new Request<RemoveWatchesOperation, Nothing>(new(serverPath))
        {
            Answered = (_, _) => _session.Watches.SweepOneShots(serverPath),
        });
}
