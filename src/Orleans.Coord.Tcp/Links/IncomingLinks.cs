using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp;

/// <summary>
/// The links that bring the envelopes of the other members. Each member has one such link, its newest: an older one may
/// be dead without either side knowing.
/// </summary>
internal sealed class IncomingLinks(
    PeerContext context, IPeerObserver observer, Action<Hello, Admission, EndPoint?> heardOf)
{
    private readonly ConcurrentDictionary<ReplicaId, NumberedLink> _links = new();
    private readonly ConcurrentDictionary<NetworkStream, Task> _serving = new();
    private readonly Lock _registering = new();
    private readonly Strangers<Newcomer> _strangers = new(context.Options.MaxStrangers);
    private readonly Dictionary<ReplicaId, string> _blamed = [];
    private long _accepted;

    /// <summary>Open connections, including those of strangers.</summary>
    public int Connections => _serving.Count;

    /// <summary>Takes on a new connection, and returns at once. Only the accepting loop calls this.</summary>
    public void Accept(Socket socket, CancellationToken stopping)
    {
        var newcomer = new Newcomer(context.Options.OpenStream(socket), socket.RemoteEndPoint, ++_accepted);
        if (_strangers.Add(newcomer, newcomer.Remote) is { } evicted)
        {
            context.Counters.ConnectionsRefused.Add();
            PeerLog.Refused(
                context.Logger,
                newcomer.Remote,
                $"{context.Options.MaxStrangers} connections have not identified themselves yet; the oldest is closed");
            evicted.Stream.Dispose();
            _ = evicted.Eviction.CancelAsync();
        }

        var registered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _serving[newcomer.Stream] = ServeAsync(newcomer, registered.Task, stopping);
        registered.SetResult();
    }

    /// <summary>Whether there is a link from the member.</summary>
    public bool IsLinkedFrom(ReplicaId peer) => _links.ContainsKey(peer);

    /// <summary>See <see cref="Handshake.LinkedAs"/>.</summary>
    public PeerIdentity? LinkedAs(ReplicaId peer) => _links.GetValueOrDefault(peer)?.Data;

    /// <summary>
    /// Closes a member's link, because one of its messages is impossible. Logs each reason once, and counts every
    /// message.
    /// </summary>
    public void Blame(ReplicaId peer, string reason)
    {
        context.Counters.MessagesUntrue.Add();
        if (!_links.TryGetValue(peer, out NumberedLink? link))
        {
            return;
        }

        link.Connection.Close("it sent an impossible message");
        lock (_blamed)
        {
            if (_blamed.GetValueOrDefault(peer) == reason)
            {
                return;
            }

            _blamed[peer] = reason;
        }

        PeerLog.Untrue(context.Logger, peer, reason);
    }

    /// <summary>Closes the link of a member that is no longer a peer.</summary>
    public void Drop(ReplicaId peer)
    {
        if (_links.TryGetValue(peer, out NumberedLink? link))
        {
            link.Connection.Close("it is no longer a member, or has another address");
        }
    }

    /// <summary>Called once in each interval of heartbeats.</summary>
    public void Tick()
    {
        foreach ((_, NumberedLink link) in _links)
        {
            link.Connection.Tick();
        }
    }

    /// <summary>
    /// Closes all connections and waits until the last one has ended. Nothing may be accepted afterwards.
    /// </summary>
    public async Task StopAsync()
    {
        foreach ((_, NumberedLink link) in _links)
        {
            link.Connection.Close("this member is stopping");
        }

        foreach ((NetworkStream stream, _) in _serving)
        {
            await stream.DisposeAsync();
        }

        await Task.WhenAll(_serving.Values);
    }

    private async Task ServeAsync(Newcomer newcomer, Task registered, CancellationToken stopping)
    {
        await registered;
        try
        {
            if (await GreetAsync(newcomer, stopping) is var (stream, hello, admission))
            {
                ReplicaId peer = hello.From;
                var connection = new PeerConnection(
                    newcomer.Stream,
                    stream,
                    context.Options,
                    context.Counters,
                    (envelope, hasMore) =>
                    {
                        if (!context.Handshake.StaysOut)
                        {
                            observer.Received(peer, envelope, hasMore);
                        }
                    });
                await ReadAsync(
                    new NumberedLink(newcomer.Number, connection, hello.Data), hello, admission, newcomer.Remote);
            }
        }
        catch (Exception exception)
        {
            // An error of one connection must not harm the others.
            PeerLog.Fault(context.Logger, exception, $"{newcomer.Remote}");
        }

        await newcomer.Stream.DisposeAsync();
        _serving.TryRemove(newcomer.Stream, out _);
    }

    private async Task<(Stream, Hello, Admission)?> GreetAsync(Newcomer newcomer, CancellationToken stopping)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stopping, newcomer.Eviction.Token);
        deadline.CancelAfter(context.Options.HandshakeTimeout);
        try
        {
            PeerConnection.Prepare(newcomer.Stream.Socket);
            Stream? stream = await context.Handshake.SecureAcceptedAsync(newcomer.Stream, deadline.Token);
            if (stream is SslStream tls && newcomer.Remote is IPEndPoint remote
                && context.Options.ServeKeyHolder?.Invoke(tls, remote, stopping) is { } serving)
            {
                _strangers.Remove(newcomer);
                await using (tls)
                {
                    await serving;
                }

                return null;
            }

            return stream is null ? null : await context.Handshake.AcceptAsync(stream, deadline.Token);
        }
        catch (PeerRefusedException exception)
        {
            context.Counters.ConnectionsRefused.Add();
            PeerLog.Refused(context.Logger, newcomer.Remote, exception.Message);
        }
        catch (Exception exception) when (
            exception is OperationCanceledException or AuthenticationException or InvalidDataException or IOException
                or SocketException or ObjectDisposedException or CryptographicException)
        {
            if (!stopping.IsCancellationRequested && !newcomer.Eviction.IsCancellationRequested)
            {
                context.Counters.ConnectionsMalformed.Add();
                PeerLog.Malformed(context.Logger, newcomer.Remote, Describe(exception));
            }
        }
        finally
        {
            _strangers.Remove(newcomer);
        }

        return null;
    }

    private async Task ReadAsync(NumberedLink link, Hello hello, Admission admission, EndPoint? remote)
    {
        ReplicaId peer = hello.From;
        PeerLog.Accepted(context.Logger, peer, remote);
        Register(link, peer);
        heardOf(hello, admission, remote);
        try
        {
            PeerLog.Ended(context.Logger, peer, await link.Connection.RunAsync());
        }
        catch (InvalidDataException exception)
        {
            context.Counters.ConnectionsMalformed.Add();
            PeerLog.Malformed(context.Logger, remote, exception.Message);
        }
        finally
        {
            _links.TryRemove(KeyValuePair.Create(peer, link));
        }
    }

    // The newest link is the one accepted last: greetings may end in another order.
    private void Register(NumberedLink link, ReplicaId peer)
    {
        NumberedLink? loser;
        lock (_registering)
        {
            loser = _links.GetValueOrDefault(peer);
            if (loser is null || loser.Number < link.Number)
            {
                _links[peer] = link;
            }
            else
            {
                loser = link;
            }
        }

        loser?.Connection.Close("the member has connected again");
    }

    private string Describe(Exception exception) => exception switch
    {
        OperationCanceledException =>
            $"it did not identify itself within {context.Options.HandshakeTimeout.TotalSeconds} s",
        AuthenticationException => $"TLS: {exception.Message}",
        _ => exception.Message,
    };

    private sealed record Newcomer(NetworkStream Stream, EndPoint? Remote, long Number)
    {
        // Tells an eviction from a fault of the other side.
        public CancellationTokenSource Eviction { get; } = new();
    }

    private sealed record NumberedLink(long Number, PeerConnection Connection, PeerIdentity Data);
}
