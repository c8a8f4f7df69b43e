using System.Runtime.CompilerServices;

namespace Orleans.Coord.Client;

/// <summary>Reads that set watches, and streams of changes.</summary>
internal sealed class WatchCalls(Calls calls)
{
    private static readonly Task<WatchEvent> _never = new TaskCompletionSource<WatchEvent>().Task;

    /// <inheritdoc cref="ICoordClient.ExistsAndWatchAsync"/>
    public async Task<Watched<Stat?>> ExistsAndWatchAsync(string path, CancellationToken cancellationToken)
    {
        string serverPath = calls.Root.ToServer(path);
        Task<WatchEvent>? changed = null;
        var request = new Request<ExistsOperation, Stat>(new(serverPath))
        {
            Watch = OneShotKind.Exist,
            Answered = (code, _) => changed = code switch
            {
                CoordErrorCode.Ok => calls.Session.Watches.AddOneShot(OneShotKind.Data, serverPath, path),
                CoordErrorCode.NoNode => calls.Session.Watches.AddOneShot(OneShotKind.Exist, serverPath, path),
                _ => null,
            },
        };
        CoordResult<Stat> result = await calls.SendRequestAsync(request, cancellationToken).ConfigureAwait(false);
        Calls.ThrowUnless(result.Code, path, CoordErrorCode.NoNode);
        return new(result.Succeeded ? result.Value : null, changed!);
    }

    /// <inheritdoc cref="ICoordClient.GetAndWatchAsync"/>
    public Task<Watched<ZnodeData?>> GetAndWatchAsync(string path, CancellationToken cancellationToken) =>
        WatchOrAwaitAsync<GetOperation, ZnodeData>(path, static at => new(at), OneShotKind.Data, cancellationToken);

    /// <inheritdoc cref="ICoordClient.TryGetAndWatchAsync"/>
    public Task<Watched<ZnodeData>?> TryGetAndWatchAsync(string path, CancellationToken cancellationToken) =>
        TryWatchAsync<GetOperation, ZnodeData>(path, static at => new(at), OneShotKind.Data, cancellationToken);

    /// <inheritdoc cref="ICoordClient.GetChildrenAndWatchAsync"/>
    public Task<Watched<ZnodeChildren?>> GetChildrenAndWatchAsync(string path, CancellationToken cancellationToken) =>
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
    public async Task<CoordResult<PlaceInLine>> TryGetTurnAsync(
        string path, string name, bool watch, CancellationToken cancellationToken)
    {
        string serverPath = calls.Root.ToServer(path);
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
                        ? calls.Session.Watches.AddOneShot(
                            OneShotKind.Data, Join(serverPath, contender), Join(path, contender))
                        : _never));
                }
            },
        };
        try
        {
            CoordResult<TurnAnswer> result =
                await calls.SendRequestAsync(request, cancellationToken).ConfigureAwait(false);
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

    /// <inheritdoc cref="ICoordClient.RemoveWatchesAsync"/>
    public async Task RemoveWatchesAsync(string path, CancellationToken cancellationToken)
    {
        string serverPath = calls.Root.ToServer(path);
        // Each attempt looks for streams again, because one may have begun since the last.
        CoordResult<Nothing> removed = await InsistAsync(() =>
            calls.Session.Watches.RemoveOneShots(serverPath, () => Unwatch(serverPath))?.WaitAsync(cancellationToken)
            ?? Task.FromResult(new CoordResult<Nothing>(CoordErrorCode.Ok, default))).ConfigureAwait(false);
        Calls.ThrowUnless(removed.Code, path, CoordErrorCode.NoWatcher);
    }

    /// <inheritdoc cref="ICoordClient.WatchDataAsync"/>
    public IAsyncEnumerable<ZnodeData?> WatchDataAsync(string path, CancellationToken cancellationToken) =>
        FollowAsync(path, GetAndWatchAsync, static node => node?.Stat.Mzxid, cancellationToken);

    /// <inheritdoc cref="ICoordClient.WatchChildrenAsync"/>
    public IAsyncEnumerable<ZnodeChildren?> WatchChildrenAsync(string path, CancellationToken cancellationToken) =>
        FollowAsync(
            path, GetChildrenAndWatchAsync, static list => (list?.Stat.Pzxid, list?.Stat.Czxid), cancellationToken);

    /// <inheritdoc cref="ICoordClient.WatchAsync"/>
    public async IAsyncEnumerable<WatchEvent> WatchAsync(
        string path,
        WatchScope scope,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var buffer = new WatchBuffer(path, calls.Root, calls.Session.Options.WatchBufferCapacity);
        await foreach (WatchEvent what in SignalsAsync(path, scope, buffer, cancellationToken).ConfigureAwait(false))
        {
            yield return what;
        }
    }

    /// <inheritdoc cref="ICoordClient.WatchSinceAsync"/>
    public async IAsyncEnumerable<WatchEvent> WatchSinceAsync(
        string path,
        long sinceZxid,
        WatchScope scope,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // One waiting signal is enough: it stands for everything that happened before it is taken.
        var buffer = new WatchBuffer(path, calls.Root, capacity: 1);
        await foreach (WatchEvent _ in SignalsAsync(path, scope, buffer, cancellationToken).ConfigureAwait(false))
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

    /// <inheritdoc cref="ICoordClient.ReadChangesAsync"/>
    public async IAsyncEnumerable<WatchEvent> ReadChangesAsync(
        string path,
        long sinceZxid,
        WatchScope scope,
        [EnumeratorCancellation] CancellationToken cancellationToken)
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
        string serverPath = calls.Root.ToServer(path);
        Task<WatchEvent>? changed = null;
        var request = new Request<TOperation, T>(operationAt(serverPath))
        {
            Watch = kind,
            Answered = (code, _) =>
                changed = code == CoordErrorCode.Ok ? calls.Session.Watches.AddOneShot(kind, serverPath, path) : null,
        };
        CoordResult<T> result = await calls.SendRequestAsync(request, cancellationToken).ConfigureAwait(false);
        Calls.ThrowUnless(result.Code, path, CoordErrorCode.NoNode);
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
        var ask = new ChangesOperation(calls.Root.ToServer(path), scope, sinceZxid, calls.Root);
        return InsistAsync(() => calls.SendOrThrowAsync<ChangesOperation, ChangePortion>(ask, path, cancellationToken));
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

    /// <summary>Sets a persistent watch that fills the buffer, and streams the buffer's events.</summary>
    public async IAsyncEnumerable<WatchEvent> SignalsAsync(
        string path, WatchScope scope, WatchBuffer buffer, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string serverPath = calls.Root.ToServer(path);
        Task<CoordResult<Nothing>>? queued = null;
        calls.Session.Watches.AddStream(
            scope, serverPath, buffer, () => queued = SendAddWatch(serverPath, scope, buffer));
        try
        {
            CoordResult<Nothing> added = await InsistAsync(() =>
            {
                Task<CoordResult<Nothing>> adding = queued ?? SendAddWatch(serverPath, scope, buffer);
                queued = null;
                return adding.WaitAsync(cancellationToken);
            }).ConfigureAwait(false);
            Calls.ThrowUnlessOk(added.Code, path);
            await foreach (WatchEvent what in buffer.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return what;
            }
        }
        finally
        {
            calls.Session.Watches.RemoveStream(scope, serverPath, buffer, () => Unwatch(serverPath));
        }
    }

    private Task<CoordResult<Nothing>> SendAddWatch(string serverPath, WatchScope scope, WatchBuffer buffer) =>
        calls.Session.SendOwn(new Request<AddWatchOperation, Nothing>(new(serverPath, scope))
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
        calls.Session.SendOwn(new Request<RemoveWatchesOperation, Nothing>(new(serverPath))
        {
            Answered = (_, _) => calls.Session.Watches.SweepOneShots(serverPath),
        });
}
