namespace Orleans.Coord.Client;

/// <summary>
/// The watches that this session has set, by the server's paths. One-shot watches of one kind and path share an entry,
/// as on the server. So code that waits and gives up again and again does not use up memory.
/// </summary>
internal sealed class WatchTable
{
    /// <summary>Characters of paths in one request that sets watches again. Well below the frame limit.</summary>
    private const int MaxPathsSize = 100_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(OneShotKind Kind, string Path), OneShot> _oneShots = [];
    private readonly Dictionary<(WatchScope Scope, string Path), List<WatchBuffer>> _streams = [];
    private List<WatchPaths> _unconfirmed = [];
    private volatile bool _wasThrottled;
    private Exception? _dead;
    private long _toldUpTo;

    // The requests that set watches again on this connection and have no answer yet.
    private int _rearming;

    /// <summary>The server has sent all events up to this zxid. A new connection asks for the later ones.</summary>
    public long ToldUpTo => Volatile.Read(ref _toldUpTo);

    /// <summary>Whether the last connection's server has answered for all old watches, and had room for them.</summary>
    public bool IsRearmed => Volatile.Read(ref _rearming) == 0 && !_wasThrottled;

    /// <summary>
    /// Notes a reply, which comes after all events up to its zxid. But it says nothing about watches that this
    /// connection has not set yet. Only the connection's reader calls this.
    /// </summary>
    public void NoteReply(long zxid)
    {
        if (zxid > ToldUpTo && Volatile.Read(ref _rearming) == 0)
        {
            Volatile.Write(ref _toldUpTo, zxid);
        }
    }

    /// <summary>
    /// Adds a one-shot watch that the server has just confirmed. The task completes when the watch fires.
    /// </summary>
    /// <param name="kind">The kind of watch.</param>
    /// <param name="path">The server's path.</param>
    /// <param name="callerPath">The path as the caller wrote it. The event contains it.</param>
    public Task<WatchEvent> AddOneShot(OneShotKind kind, string path, string callerPath)
    {
        lock (_gate)
        {
            if (_dead is not null)
            {
                return Task.FromException<WatchEvent>(_dead);
            }

            _oneShots.TryGetValue((kind, path), out OneShot? first);
            for (OneShot? other = first; other is not null; other = other.Next)
            {
                if (other.CallerPath == callerPath)
                {
                    return other.Source.Task;
                }
            }

            var source = new TaskCompletionSource<WatchEvent>(TaskCreationOptions.RunContinuationsAsynchronously);
            _oneShots[(kind, path)] = new(callerPath, source, first);
            return source.Task;
        }
    }

    /// <summary>
    /// Adds a stream and queues its request in one step, so that the order on the wire is the order in the table.
    /// </summary>
    public void AddStream(WatchScope scope, string path, WatchBuffer buffer, Action queueRequest)
    {
        lock (_gate)
        {
            if (_dead is not null)
            {
                throw _dead;
            }

            if (!_streams.TryGetValue((scope, path), out List<WatchBuffer>? buffers))
            {
                _streams.Add((scope, path), buffers = []);
            }

            buffers.Add(buffer);
            queueRequest();
        }
    }

    /// <summary>
    /// Removes a stream. If no stream is left at the path, queues the request that removes the server's watches there,
    /// which removes watches of every kind.
    /// </summary>
    public void RemoveStream(WatchScope scope, string path, WatchBuffer buffer, Action queueRequest)
    {
        lock (_gate)
        {
            if (!_streams.TryGetValue((scope, path), out List<WatchBuffer>? buffers) || !buffers.Remove(buffer))
            {
                return;
            }

            if (buffers.Count == 0)
            {
                _streams.Remove((scope, path));
            }

            if (!HasStream(path))
            {
                queueRequest();
            }
        }
    }

    /// <summary>
    /// Ends the one-shot watches at a path. Queues the request that removes the server's watches there and returns its
    /// task. Returns null if a stream needs them, because that request removes watches of every kind.
    /// </summary>
    public Task<T>? RemoveOneShots<T>(string path, Func<Task<T>> queueRequest)
    {
        lock (_gate)
        {
            if (!HasStream(path))
            {
                return queueRequest();
            }

            SweepOneShots(path);
            return null;
        }
    }

    /// <summary>
    /// Sends a resync to the one-shot watches at the path, because the server has removed them. The code that waits for
    /// them must read again.
    /// </summary>
    public void SweepOneShots(string path)
    {
        lock (_gate)
        {
            Fire(OneShotKind.Data, path, WatchEventKind.Resync, -1);
            Fire(OneShotKind.Exist, path, WatchEventKind.Resync, -1);
            Fire(OneShotKind.Children, path, WatchEventKind.Resync, -1);
        }
    }

    /// <summary>Passes an event from the server to the watches that it concerns.</summary>
    public void Dispatch(WatchEventKind kind, string path, long zxid)
    {
        lock (_gate)
        {
            if (kind is WatchEventKind.ChildrenChanged or WatchEventKind.Deleted)
            {
                Fire(OneShotKind.Children, path, kind, zxid);
            }

            if (kind is not WatchEventKind.ChildrenChanged)
            {
                Fire(OneShotKind.Data, path, kind, zxid);
                Fire(OneShotKind.Exist, path, kind, zxid);
                OfferToSubtrees(path, kind, zxid);
            }

            Offer(WatchScope.Znode, path, path, kind, zxid);
        }
    }

    /// <summary>The watches to set again on a new connection, in portions that each fit into one request.</summary>
    public List<WatchPaths> Snapshot()
    {
        var portions = new List<WatchPaths>();
        lock (_gate)
        {
            foreach ((OneShotKind kind, string path) in _oneShots.Keys)
            {
                WatchPaths portion = Portion(portions);
                portion.Add(ListFor(portion, kind), path);
            }

            foreach (((WatchScope scope, string path), List<WatchBuffer> buffers) in _streams)
            {
                if (!buffers.Exists(static buffer => buffer.IsArmed))
                {
                    continue;
                }

                WatchPaths portion = Portion(portions);
                portion.Add(scope == WatchScope.Znode ? portion.Persistent : portion.Recursive, path);
            }

            _rearming = portions.Count;
            _unconfirmed = [.. portions];
            _wasThrottled = false;
        }

        return portions;
    }

    /// <summary>
    /// Sends a resync to the streams whose watches the server has set again. They saw nothing in between. If the
    /// server refuses, the streams fail and the one-shot watches get a resync.
    /// </summary>
    public void Rearmed(WatchPaths portion, CoordErrorCode code)
    {
        lock (_gate)
        {
            portion.Persistent.ForEach(path => Rearmed(WatchScope.Znode, path, code));
            portion.Recursive.ForEach(path => Rearmed(WatchScope.Subtree, path, code));
            if (code != CoordErrorCode.Ok)
            {
                // A server without room closes the connection now. Each later portion would cost another one.
                _unconfirmed.ForEach(ResyncOneShots);
                _unconfirmed.Clear();
                _wasThrottled |= code == CoordErrorCode.ThrottledOp;
            }

            _unconfirmed.Remove(portion);
            _rearming--;
        }
    }

    /// <summary>Ends all watches because the session has ended.</summary>
    public void Fail(Exception error)
    {
        lock (_gate)
        {
            _dead = error;
            foreach (OneShot first in _oneShots.Values)
            {
                for (OneShot? watch = first; watch is not null; watch = watch.Next)
                {
                    watch.Source.TrySetException(error);
                    _ = watch.Source.Task.Exception;
                }
            }

            foreach (WatchBuffer buffer in _streams.Values.SelectMany(static buffers => buffers))
            {
                buffer.Fail(error);
            }

            _oneShots.Clear();
            _streams.Clear();
        }
    }

    private bool HasStream(string path) =>
        _streams.ContainsKey((WatchScope.Znode, path)) || _streams.ContainsKey((WatchScope.Subtree, path));

    private void Rearmed(WatchScope scope, string path, CoordErrorCode code)
    {
        if (!_streams.TryGetValue((scope, path), out List<WatchBuffer>? buffers))
        {
            return;
        }

        if (code == CoordErrorCode.Ok)
        {
            buffers.ForEach(buffer => buffer.Resync(ToldUpTo));
            return;
        }

        // This server does not support persistent watches, or refuses them. Asking again would not help.
        _streams.Remove((scope, path));
        buffers.ForEach(buffer => buffer.Refuse(code));
    }

    private void ResyncOneShots(WatchPaths portion)
    {
        portion.Data.ForEach(path => Fire(OneShotKind.Data, path, WatchEventKind.Resync, -1));
        portion.Exist.ForEach(path => Fire(OneShotKind.Exist, path, WatchEventKind.Resync, -1));
        portion.Children.ForEach(path => Fire(OneShotKind.Children, path, WatchEventKind.Resync, -1));
    }

    private static WatchPaths Portion(List<WatchPaths> portions)
    {
        if (portions.Count == 0 || portions[^1].Size >= MaxPathsSize)
        {
            portions.Add(new WatchPaths());
        }

        return portions[^1];
    }

    private static List<string> ListFor(WatchPaths portion, OneShotKind kind) => kind switch
    {
        OneShotKind.Data => portion.Data,
        OneShotKind.Exist => portion.Exist,
        _ => portion.Children,
    };

    private void Fire(OneShotKind watch, string path, WatchEventKind kind, long zxid)
    {
        _oneShots.Remove((watch, path), out OneShot? next);
        for (; next is not null; next = next.Next)
        {
            next.Source.SetResult(new(kind, next.CallerPath, zxid));
        }
    }

    private void Offer(WatchScope scope, string watched, string path, WatchEventKind kind, long zxid)
    {
        if (_streams.TryGetValue((scope, watched), out List<WatchBuffer>? buffers))
        {
            // An event may come before the resync of a reconnect. It must not hide the time without a connection.
            long toldUpTo = _rearming > 0 || zxid <= 0 ? ToldUpTo : zxid - 1;
            foreach (WatchBuffer buffer in buffers)
            {
                buffer.Offer(kind, path, zxid, toldUpTo);
            }
        }
    }

    private void OfferToSubtrees(string path, WatchEventKind kind, long zxid)
    {
        if (_streams.Count == 0)
        {
            return;
        }

        string at = path;
        Offer(WatchScope.Subtree, at, path, kind, zxid);
        while (at.Length > 1)
        {
            at = at[..Math.Max(1, at.LastIndexOf('/'))];
            Offer(WatchScope.Subtree, at, path, kind, zxid);
        }
    }

    /// <summary>
    /// The waiters that wrote the path in the same way. Clients with other roots share the server's watch.
    /// </summary>
    private sealed record OneShot(string CallerPath, TaskCompletionSource<WatchEvent> Source, OneShot? Next);
}
