using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Client;

/// <content>Finds a server, resumes the session there, and decides what happens to requests in between.</content>
internal sealed partial class Session
{
    private volatile Welcome? _welcome;
    private int _extensions;
    private volatile DnsEndPoint? _server;

    /// <summary>The server of the current or the last connection.</summary>
    public DnsEndPoint? Server => _server;

    public long SessionId => _welcome?.SessionId ?? 0;

    /// <summary>Whether the server of the current or the last connection accepts no writes.</summary>
    public bool IsReadOnly => _welcome?.IsReadOnly == true;

    /// <summary>Whether the last connected server has the extension.</summary>
    public bool Has(ServerExtensions extension) => (Volatile.Read(ref _extensions) & (int)extension) != 0;

    private async Task RunAsync(Task? after)
    {
        try
        {
            if (after is not null)
            {
                await after.WaitAsync(Options.ConnectTimeout, Options.TimeProvider, _stop.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            while (Volatile.Read(ref _end) is null)
            {
                await RunConnectionAsync().ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The session has ended while this loop was looking for a server.
        }
        catch (Exception e)
        {
            // Nothing will connect any more, and callers must not wait for ever.
            End(new(SessionState.Closed, $"the client has failed: {e.Message}", (path, _, _) => new CoordException(
                CoordErrorCode.SystemError, path, "The client has failed and is closed", e)));
        }
        finally
        {
            HeartbeatThread.Unregister(this);
            _repeats.Fail();
        }

        if (_end is { IsUnclosed: true })
        {
            await new Goodbye(Options, _dialer, Credentials, _log).SayAsync(_welcome, _leave.Token)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Continues with other servers.</summary>
    public void UpdateServers(string servers)
    {
        if (!_dialer.Replace(servers, _server))
        {
            _connection?.Abort("moving to another server of the new list");
        }
    }

    private async Task RunConnectionAsync()
    {
        DnsEndPoint server = _dialer.Next();
        _server = server;
        Connection connection;
        try
        {
            connection = await ConnectAsync(server).ConfigureAwait(false);
        }
        catch (Exception e) when (!_stop.IsCancellationRequested)
        {
            _dialer.NoteFailure(server, e);
            await _dialer.BackOffAsync(_stop.Token).ConfigureAwait(false);
            return;
        }

        if (IsReadOnly && Options.ConnectCallback is null)
        {
            _ = new WriterSearch(Options, _dialer).RunAsync(connection, server, _stop.Token);
        }

        string reason = await connection.Lost.ConfigureAwait(false);
        if (_end is null && !_closing)
        {
            _dialer.NoteLoss(server, reason);
            Log.ConnectionLost(_log, _dialer.NameOf(server), SessionId, reason);
        }

        _connection = null;
        // After this, no answer from the old connection is accepted.
        List<Request> unanswered = connection.TakeUnanswered();
        State.TrySet(SessionState.Disconnected);
        _repeats.Sort(unanswered);
        if (_closing)
        {
            EndClosed();
        }

        if (!Watches.IsRearmed)
        {
            // The watches may have ended this connection, and may end the next one too.
            await _dialer.BackOffAsync(_stop.Token).ConfigureAwait(false);
            return;
        }

        _dialer.ResetBackOff();
        // Otherwise all clients of a dead server would connect to the next one in the same millisecond.
        await _dialer.PauseAsync(Options.ReconnectDelay, _stop.Token).ConfigureAwait(false);
    }

    private async Task<Connection> ConnectAsync(DnsEndPoint server)
    {
        using var limit = new TimeLimit(Options.AttemptTimeout, Options.TimeProvider, _stop.Token);
        Socket socket = await _dialer.OpenAsync(server, limit.Token).ConfigureAwait(false);
        try
        {
            Welcome? present = _welcome is { IsProvisional: true } ? null : _welcome;
            // The server must not be behind the position of the watches either.
            long seen = Math.Max(LastZxid, Watches.ToldUpTo);
            Welcome welcome = await Handshake.RunAsync(socket, seen, Options, present, limit.Token)
                .ConfigureAwait(false);
            foreach (CoordAuth auth in welcome.TimeoutMs > 0 ? Credentials.Sasl : [])
            {
                await SaslLogin.RunAsync(socket, auth, limit.Token).ConfigureAwait(false);
            }

            return Attach(socket, server, present, welcome);
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is CoordException { Code: CoordErrorCode.AuthFailed })
            {
                Refuse(SaslLogin.Scheme, CoordErrorCode.AuthFailed, e.Message);
            }

            throw;
        }
    }

    private Connection Attach(Socket socket, DnsEndPoint server, Welcome? present, Welcome welcome)
    {
        bool resumes = present is not null;
        if (welcome.TimeoutMs <= 0 || (resumes && welcome.SessionId != present!.SessionId))
        {
            // Some servers silently replace an expired session with a new one, which is not the session that we had.
            Expire(resumes ? "the server no longer knows it" : "the server refused to create it");
            throw new OperationCanceledException(_stop.Token);
        }

        bool isFirst = _welcome is null;
        _welcome = welcome with { IsProvisional = welcome.IsReadOnly && !resumes };
        Confirm(welcome.AskedAtMs);
        Volatile.Write(ref _timeoutMs, welcome.TimeoutMs);
        _dialer.NoteSuccess();
        var armed = new ArmedWatches();
        var connection = new Connection(socket, this, Preamble(armed), _repeats.TakeAll(), armed, welcome.AskedAtMs);
        _connection = connection;
        Log.Connected(_log, _dialer.NameOf(server), SessionId, _timeoutMs);
        if (isFirst)
        {
            HeartbeatThread.Register(this);
        }

        connection.Start();
        HeartbeatThread.Nudge();
        if (Volatile.Read(ref _end) is not null)
        {
            connection.Abort("the session has ended");
        }

        return connection;
    }

    /// <summary>
    /// Credentials first, because a server may require them; then the search for extensions, then watches.
    /// </summary>
    private Queue<Request> Preamble(ArmedWatches armed)
    {
        var preamble = new Queue<Request>();
        foreach (CoordAuth auth in Credentials.Plain)
        {
            preamble.Enqueue(new Request<AuthOperation, Nothing>(new(auth, OnLoss.Drop))
            {
                Answered = (code, _) => Refuse(
                    auth.Scheme, code, $"The server refused the credential of scheme {auth.Scheme}"),
            });
        }

        preamble.Enqueue(new Request<DiscoveryOperation, ServerExtensions>(default)
        {
            Answered = (_, extensions) => Discovered(extensions),
        });
        foreach (WatchPaths portion in Watches.Snapshot())
        {
            armed.Add(portion);
            preamble.Enqueue(new Request<SetWatchesOperation, Nothing>(new(Watches.ToldUpTo, portion))
            {
                Answered = (code, _) => Watches.Rearmed(portion, code),
            });
        }

        return preamble;
    }

    private void Discovered(ServerExtensions extensions)
    {
        Volatile.Write(ref _extensions, (int)extensions);
        Telemetry.Connected();
        State.TrySet(SessionState.Connected);
        _connection?.Discovered(extensions);
    }

    // Ends the session, unless the server has accepted the credential.
    private void Refuse(string scheme, CoordErrorCode code, string message)
    {
        if (code != CoordErrorCode.Ok)
        {
            Log.AuthRefused(_log, scheme, code);
            End(new(SessionState.Closed, message, static (path, _, reason) =>
                new CoordException(CoordErrorCode.AuthFailed, path, reason)));
        }
    }
}
