using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;

namespace Orleans.Coord.Client;

/// <content>The <see cref="CoordClientOptions.DisconnectGrace"/> of this connection.</content>
internal sealed partial class Connection
{
    private volatile GraceClock? _grace;
    private Request? _graceRequest;

    /// <summary>Null unless the connection has asked for a grace.</summary>
    public GraceClock? Grace => _grace;

    /// <summary>Asks for a grace before any caller's request. Call it before <see cref="Discovered"/>.</summary>
    public void AskForGrace(int graceMs, Action refused)
    {
        var grace = new GraceClock(graceMs, HeartbeatThread.NowMs);
        _grace = grace;
        // Abort writes the flag and then reads the clock. So at least one of the two sees the other.
        Interlocked.MemoryBarrier();
        if (_isAborted)
        {
            grace.Ended(HeartbeatThread.NowMs);
        }

        _graceRequest = new Request<DisconnectGraceOperation, Nothing>(new(graceMs))
        {
            Answered = (code, _) =>
            {
                if (code != CoordErrorCode.Ok)
                {
                    grace.Withdraw();
                    refused();
                }
            },
        };
    }

    /// <summary>
    /// Stops using a connection that has not broken. With a grace it stays open until <see cref="Abort"/>, because the
    /// server would take its end for that of the client, and the search for another server may take long.
    /// </summary>
    public void Leave(string reason)
    {
        if (_grace is null)
        {
            Abort(reason);
            return;
        }

        _dead = true;
        _lost.TrySetResult(reason);
    }

    /// <summary>Looks whether the connection has ended, also after <see cref="Leave"/>. Does not wait.</summary>
    public void CheckOpen()
    {
        if (_readGate.IsHeldByCurrentThread)
        {
            return;
        }

        Drain();
        lock (_readGate)
        {
            if (_dead && !_isAborted)
            {
                DiscardInput();
            }
        }
    }

    private bool TryTakeGraceRequest([NotNullWhen(true)] out Request? request)
    {
        (request, _graceRequest) = (_graceRequest, null);
        return request is not null;
    }

    private void DiscardInput()
    {
        Span<byte> scrap = stackalloc byte[4096];
        try
        {
            while (Receive(scrap) > 0)
            {
                // The next connection repeats the requests that these bytes answer.
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Abort($"receiving failed: {e.Message}");
        }
    }

    // Takes the bytes that have arrived, and returns their number. Only an empty read shows that no end waits.
    private int Receive(Span<byte> buffer)
    {
        long beforeMs = _grace is null ? 0 : HeartbeatThread.NowMs;
        int count = _transport.Receive(buffer);
        if (count == Transport.Closed)
        {
            Abort("the server closed the connection");
            return 0;
        }

        if (count == 0)
        {
            _grace?.SeenOpen(beforeMs);
        }

        return count;
    }
}
