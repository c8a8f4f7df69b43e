using Orleans.Coord.Jute;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>
/// The changes of one znode or subtree after a zxid, over as many connections to the silo's replica as it takes. A
/// watch says that something changed, and the history says what. So it does not matter what happened between two
/// connections.
/// </summary>
internal sealed class ChangeStream(SiloSession session, string path, ZnodeScope scope, long since) : IDisposable
{
    private const int MinChangeBytes = 16;

    // Orleans drops a stream that nobody has read for half a minute. A client continues from the last sign of life.
    private static readonly TimeSpan _keepAlive = TimeSpan.FromSeconds(10);

    private SiloConnection? _connection;
    private WatchSignal _signal = new(path, scope);
    private long _since = since;
    private bool _mayBeBehind = true;

    /// <summary>The next changes. They are empty after some seconds without any.</summary>
    /// <exception cref="ZnodeException">The caller was refused, or the history no longer has the changes.</exception>
    /// <exception cref="ReplicaRefusedException">The replica does not serve now.</exception>
    public async Task<ZnodeChanges> NextAsync(CancellationToken cancellationToken)
    {
        long due = Environment.TickCount64 + (long)_keepAlive.TotalMilliseconds;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (_connection is not { IsOver: false } connection)
            {
                await WatchAsync();
            }
            else if (_mayBeBehind)
            {
                if (await ReadAsync(connection) is { Length: > 0 } changes)
                {
                    // Orleans no longer disposes a stream whose step ends long after it was cancelled.
                    cancellationToken.ThrowIfCancellationRequested();
                    return new(changes, _since);
                }
            }
            else
            {
                var left = TimeSpan.FromMilliseconds(Math.Max(0, due - Environment.TickCount64));
                await _signal.Fired.WaitAsync(left, cancellationToken).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                (long upTo, _mayBeBehind) = connection.Take(_signal);
                _since = Math.Max(_since, upTo);
                if (!_mayBeBehind && !cancellationToken.IsCancellationRequested && Environment.TickCount64 >= due)
                {
                    return new([], _since);
                }
            }
        }
    }

    public void Dispose() => _connection?.Unwatch(_signal);

    private async Task WatchAsync()
    {
        _connection?.Unwatch(_signal);
        _signal = new WatchSignal(path, scope);
        _mayBeBehind = true;
        (_connection, CoordErrorCode code) = await session.ConnectAsync();
        if (_connection is null)
        {
            throw code == CoordErrorCode.ConnectionLoss
                ? new ReplicaRefusedException("The replica of this silo does not serve now. Ask another silo.")
                : new ZnodeException(code, path);
        }

        code = (await session.WatchAsync(_connection, _signal)).Code;
        if (code is not (CoordErrorCode.Ok or CoordErrorCode.ConnectionLoss))
        {
            throw new ZnodeException(code, path);
        }
    }

    // This never asks for changes from before the stream's first new event, however much others write.
    private async Task<ZnodeChange[]> ReadAsync(SiloConnection connection)
    {
        Answer answer = await connection.AskAsync(ZnodeRequest.Changes(path, scope, _since));
        switch (answer.Code)
        {
            case CoordErrorCode.Ok:
                return Read(answer.Body.Span);
            case CoordErrorCode.ConnectionLoss:
                return [];
            case CoordErrorCode.HistoryLost:
                throw new ZnodeHistoryLostException(path, _since);
            default:
                throw new ZnodeException(answer.Code, path);
        }
    }

    private ZnodeChange[] Read(ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        var changes = new ZnodeChange[Math.Max(0, reader.ReadCount(MinChangeBytes))];
        for (int i = 0; i < changes.Length; i++)
        {
            long zxid = reader.ReadLong();
            var type = (WatchEventType)reader.ReadInt();
            changes[i] = new ZnodeChange(type, reader.ReadText(), zxid);
        }

        _since = Math.Max(_since, reader.ReadLong());
        _mayBeBehind = reader.ReadBool();
        return changes;
    }
}
