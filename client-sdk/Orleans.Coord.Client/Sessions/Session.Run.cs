using System.Net;

namespace Orleans.Coord.Client;

/// <content>
/// Finds a server, resumes the session there, and decides what happens to requests in between. All of it blocks, on a
/// thread that lives from the loss of one connection to the start of the next (<see cref="OwnThread"/>).
/// </content>
internal sealed partial class Session
{
    private const string LoginRequired =
        "The server requires a login from this machine. Add SASL credentials or a certificate to the client's options, "
        + "or add this machine's network to the servers' setting AllowAnonymous";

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

    private void Start(Task? after) => OwnThread.RunAfter(
        after?.WaitAsync(Options.ConnectTimeout, Options.TimeProvider, _stop.Token) ?? Task.CompletedTask,
        () => Run(lost: null));

    private void Run(Connection? lost)
    {
        try
        {
            if (lost is not null)
            {
                Detach(lost);
            }

            while (!HasEnded)
            {
                if (TryConnect() is { } connection)
                {
                    OwnThread.RunAfter(connection.Lost, () => Run(connection));
                    return;
                }

                WaitBeforeNextAttempt();
            }
        }
        catch (OperationCanceledException) when (HasEnded)
        {
            // The session has ended while this loop was looking for a server.
        }
        catch (Exception e)
        {
            // Nothing will connect any more, and callers must not wait for ever.
            End(new(SessionState.Closed, $"the client has failed: {e.Message}", (path, _, _) => new CoordException(
                CoordErrorCode.SystemError, path, "The client has failed and is closed", e)));
        }

        Settle();
    }

    private void Settle()
    {
        try
        {
            HeartbeatThread.Unregister(this);
            _repeats.Fail();
            if (_end is { IsUnclosed: true })
            {
                // The goodbye passes the session's locks on, so the tokens that are linked to ours come first.
                _holdersTold.Task.Result.Wait(Options.CloseTimeout);
                new Goodbye(Options, _dialer, Credentials, _log).Say(_welcome, _leave.Token);
            }
        }
        finally
        {
            _settled.SetResult();
        }
    }

    /// <summary>Throws if a further credential would cross a network in plain text.</summary>
    public void RefusePlainPassword(CoordAuth auth) => Options.RefusePlainPassword([auth], _dialer.Servers);

    /// <summary>Continues with other servers.</summary>
    public void UpdateServers(string servers)
    {
        Options.RefusePlainPassword(Credentials.Plain, ServerList.Parse(servers, shuffle: false));
        if (!_dialer.Replace(servers, _server))
        {
            _connection?.Leave("moving to another server of the new list");
        }
    }

    private Connection? TryConnect()
    {
        DnsEndPoint server = _dialer.Next();
        _server = server;
        using var attempt = new Attempt(Options, _stop.Token);
        Connection connection;
        try
        {
            connection = Connect(server, attempt);
        }
        catch (OtherNamespaceException) when (_welcome is not null)
        {
            // To holders and writers this is a lost session like any other. The next one is refused.
            Options.Pin!.IsDeleted = true;
            Expire("its namespace was deleted");
            return null;
        }
        catch (OtherNamespaceException)
        {
            RefuseNamespace(Options.Namespace!);
            return null;
        }
        catch (NoNamespaceException e)
        {
            End(new(SessionState.Closed, e.Message, static (_, _, reason) => new NoNamespaceException(reason)));
            return null;
        }
        catch (NoSiloException e)
        {
            End(new(SessionState.Closed, e.Message, (_, _, reason) => new NoSiloException(reason, e.InnerException)));
            return null;
        }
        catch (Exception e)
        {
            if (!HasEnded)
            {
                _dialer.NoteFailure(server, attempt, e);
            }

            return null;
        }

        if (IsReadOnly && !Options.HasCallback)
        {
            new WriterSearch(Options, _dialer).Start(connection, _stop.Token);
        }

        return connection;
    }

    private void Detach(Connection connection)
    {
        DnsEndPoint server = _server!;
        string reason = connection.Lost.Result;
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
            WaitBeforeNextAttempt();
            return;
        }

        _dialer.ResetBackOff();
        if (GraceEndsMs != long.MaxValue)
        {
            // If that server is gone, it refuses at once. Another one may be frozen, and use up the time that is left.
            _dialer.Again(server);
            return;
        }

        // Otherwise all clients of a dead server would connect to the next one in the same millisecond.
        _dialer.Pause(Options.ReconnectDelay, _stop.Token);
    }

    private Connection Connect(DnsEndPoint server, Attempt attempt)
    {
        Transport transport = _dialer.Open(server, attempt);
        try
        {
            Welcome? present = _welcome is { IsProvisional: true } ? null : _welcome;
            // The server must not be behind the position of the watches either.
            long seen = Math.Max(LastZxid, Watches.ToldUpTo);
            Welcome welcome = Handshake.Run(transport, seen, Options, present);
            foreach (CoordAuth auth in welcome.TimeoutMs > 0 ? Credentials.Sasl : [])
            {
                SaslLogin.Run(transport, auth, server.Host, resumes: present is not null);
            }

            attempt.Dispose();
            return Attach(transport, server, present, welcome);
        }
        catch (Exception e)
        {
            transport.Dispose();
            if (e is CoordException { Code: CoordErrorCode.AuthFailed })
            {
                Refuse(SaslLogin.Scheme, CoordErrorCode.AuthFailed, e.Message);
            }

            throw;
        }
    }

    private Connection Attach(Transport transport, DnsEndPoint server, Welcome? present, Welcome welcome)
    {
        bool resumes = present is not null;
        if (welcome.TimeoutMs <= 0 || (resumes && welcome.SessionId != present!.SessionId))
        {
            // Some servers silently replace an expired session with a new one, which is not the session that we had.
            Expire(resumes ? "the server no longer knows it" : "the server refused to create it");
            throw new OperationCanceledException(_stop.Token);
        }

        if (!welcome.IsReadOnly)
        {
            ForgetGrace("the session has moved");
        }

        bool isFirst = _welcome is null;
        _welcome = welcome with { IsProvisional = welcome.IsReadOnly && !resumes };
        Confirm(welcome.AskedAtMs);
        Volatile.Write(ref _timeoutMs, welcome.TimeoutMs);
        _dialer.NoteSuccess();
        var armed = new ArmedWatches();
        var connection = new Connection(
            transport, this, Preamble(armed, isFirst), _repeats.TakeAll(), armed, welcome.AskedAtMs);
        _connection = connection;
        Log.Connected(_log, _dialer.NameOf(server), SessionId, _timeoutMs);
        if (isFirst)
        {
            HeartbeatThread.Register(this);
            (string.IsNullOrEmpty(Options.Namespace) ? Options.Owner : null)?.Began(this);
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
    private Queue<Request> Preamble(ArmedWatches armed, bool isFirst)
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

        preamble.Enqueue(new Request<DiscoveryOperation, Discovery>(default)
        {
            Answered = (code, discovery) =>
            {
                if (code != CoordErrorCode.SessionClosedRequireSaslAuth)
                {
                    Discovered(discovery);
                }
                else if (isFirst)
                {
                    // Later, the session may hold locks, and another server may still serve it.
                    End(new(SessionState.Closed, LoginRequired, (path, _, why) => new CoordException(code, path, why)));
                }
            },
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

    private void Discovered(Discovery discovery)
    {
        if (discovery.Namespace is var (name, id)
            && ((Options.Namespace is { Length: > 0 } wanted && wanted != name) || !Options.Pin!.Accepts(id)))
        {
            RefuseNamespace(name);
            return;
        }

        ServerExtensions extensions = discovery.Extensions;
        Volatile.Write(ref _extensions, (int)extensions);
        Telemetry.Connected();
        Connection? connection = _connection;
        if (connection is not null)
        {
            AskForGrace(connection, extensions);
        }

        State.TrySet(SessionState.Connected);
        connection?.Discovered(extensions);
    }

    private void RefuseNamespace(string name)
    {
        Log.OtherNamespace(_log, name);
        Options.Pin!.IsDeleted = true;
        End(new(
            SessionState.Closed,
            "There is no such namespace any more: this client's was deleted. If its name or port now means another "
            + $"one, called {name}, get a new client or data source for that, or restart the program",
            static (_, _, reason) => new OtherNamespaceException(reason)));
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
