using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>Takes accepted connections, and serves each until it ends.</summary>
internal sealed class ClientConnectionHandler(GatewayContext gateway, Func<INamespaceAdmin?> namespaces)
{
    /// <summary>Serves a client until either side ends the connection, and closes the socket.</summary>
    /// <param name="socket">Its connection.</param>
    /// <param name="tls">Whether it came to the port for TLS.</param>
    /// <param name="stopping">Cancelled when the gateway stops.</param>
    public async Task ServeAsync(Socket socket, bool tls, CancellationToken stopping)
    {
        IPEndPoint client = WithoutMapping((IPEndPoint)socket.RemoteEndPoint!);

        // Disposal shuts the socket down first. So a client whose bytes were not all read sees the end, not a reset.
        await using NetworkStream connection = gateway.Options.OpenStream(socket);

        // The port 0 marks the sessions of grains, which need no login. TCP does not forbid it as a source port.
        if (client.Port == 0)
        {
            gateway.Counters.ConnectionsRefused.Add();
            gateway.Log.Refused(client, "its source port is 0");
            return;
        }

        // Counted before the next one is accepted, so that a flood cannot use up the descriptors.
        if (TryAdmit(client, () => NetworkWire.Abort(connection)) is not { } admission)
        {
            return;
        }

        try
        {
            // Frees the accept loop, whatever the client's first bytes are.
            await Task.Yield();
            socket.NoDelay = true;
            using NetworkWire? wire = await OpenWireAsync(connection, client, tls, admission, stopping);
            if (wire is not null)
            {
                wire.IsStranger = IsStranger(client.Address);
                await RunAsync(wire, client, admission, stopping);
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException or IOException)
        {
            gateway.Log.Ended(client, exception.Message);
        }
        finally
        {
            // The connection keeps its place meanwhile. Otherwise a client could leave any number of queues behind.
            if (!await KernelQueue.DrainsAsync(socket, gateway.Options.DrainTimeout, stopping))
            {
                gateway.Counters.ConnectionsUnread.Add();
                gateway.Log.OverLimit(client, "it did not read its last replies");
                socket.Close(timeout: 0);
            }

            gateway.Connections.Leave(admission);
        }
    }

    /// <summary>Does the same for a connection that somebody else has accepted. The caller disposes the wire.</summary>
    public async Task ServeAsync(ClientWire wire, IPEndPoint remote, CancellationToken stopping)
    {
        IPEndPoint client = WithoutMapping(remote);
        if (stopping.IsCancellationRequested || TryAdmit(client, wire.Abort) is not { } admission)
        {
            return;
        }

        try
        {
            await using CancellationTokenRegistration stop = stopping.Register(wire.Abort);
            await RunAsync(wire, client, admission, stopping);
        }
        catch (IOException exception)
        {
            gateway.Log.Ended(client, exception.Message);
        }
        finally
        {
            gateway.Connections.Leave(admission);
        }
    }

    private static IPEndPoint WithoutMapping(IPEndPoint client) =>
        client.Address.IsIPv4MappedToIPv6 ? new(client.Address.MapToIPv4(), client.Port) : client;

    private bool IsStranger(IPAddress client) => !Loopback.IsThisMachine(client)
        && !gateway.Options.AnonymousNetworks.Any(network => network.Contains(client));

    private async Task RunAsync(ClientWire wire, IPEndPoint client, Admission admission, CancellationToken stopping)
    {
        if (gateway.Frontend is IConnectionCarrier carrier)
        {
            await carrier.CarryAsync(wire, client, () => gateway.Connections.Spoke(admission), stopping);
            return;
        }

        var served = new ClientConnection(gateway, wire, client, admission);
        gateway.Connections.Add(served);
        await served.RunAsync();
        gateway.Connections.Remove(served);
        if (served.Namespace is { } request)
        {
            gateway.Connections.Spoke(admission);
            await PassOnAsync(request, wire, client, stopping);
        }
    }

    // The connection keeps its place here, so the limits on connections count those of all namespaces at this port.
    private async Task PassOnAsync(
        NamespaceRequest request, ClientWire wire, IPEndPoint client, CancellationToken stopping)
    {
        (NamespaceAnswer answer, IConnectionCarrier? target) =
            namespaces()?.Choose(request) ?? (NamespaceAnswer.NoGrid, null);
        await using CancellationTokenRegistration stop = stopping.Register(wire.Abort);
        await wire.SendAsync(NamespaceRequest.ToBytes(answer));
        await (target?.CarryAsync(wire, client, static () => { }, stopping) ?? Task.CompletedTask);
    }

    private Admission? TryAdmit(IPEndPoint client, Action abort)
    {
        Admission? admission = gateway.Connections.TryAdmit(client.Address, Evict, out string refusal);
        if (admission is null)
        {
            Refused(refusal);
        }

        return admission;

        void Evict()
        {
            Refused("it has not asked for a session, and others want to connect");
            abort();
        }

        void Refused(string reason)
        {
            gateway.Counters.ConnectionsRefused.Add();
            gateway.Log.Refused(client, reason);
        }
    }

    private async Task<NetworkWire?> OpenWireAsync(
        NetworkStream connection, IPEndPoint client, bool tls, Admission admission, CancellationToken stopping)
    {
        bool takesTls = tls || gateway.Tls is { OnPlainPort: true };
        if (gateway.Tls is not { } acceptor || !(takesTls || acceptor.HasKey))
        {
            return WithoutTls(connection, client);
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stopping, admission.Eviction.Token);
        deadline.CancelAfter(gateway.Options.HandshakeTimeout);
        bool isHandshake = takesTls;
        try
        {
            byte[] first = new byte[1];
            // Waits through the stream. If the peek had to wait, .NET would poll this socket too, until it is closed.
            _ = await connection.ReadAsync(Memory<byte>.Empty, deadline.Token);
            int count = await connection.Socket.ReceiveAsync(first, SocketFlags.Peek, deadline.Token);
            switch (TlsAcceptor.Classify(first.AsSpan(0, count)))
            {
                case FirstByte.Hello:
                    isHandshake = true;
                    gateway.Counters.Handshakes.Add();
                    try
                    {
                        return await acceptor.AcceptAsync(connection, connection, !takesTls, deadline.Token);
                    }
                    finally
                    {
                        gateway.Counters.Handshakes.Add(-1);
                    }

                case FirstByte.Other when tls:
                    gateway.Counters.FailedHandshakes.Add();
                    gateway.Log.WithoutTls(client);
                    return null;
                case FirstByte.None when tls:
                    gateway.Log.Ended(client, "closed by the client before it sent anything");
                    return null;
                default:
                    return WithoutTls(connection, client);
            }
        }
        catch (NoTlsException)
        {
            gateway.Counters.ConnectionsMalformed.Add();
            gateway.Log.WithTls(client);
            return null;
        }
        catch (OperationCanceledException) when (!isHandshake)
        {
            if (!stopping.IsCancellationRequested && !admission.Eviction.IsCancellationRequested)
            {
                gateway.Counters.ConnectionsSilent.Add();
                gateway.Counters.ConnectionsMalformed.Add();
                gateway.Log.Malformed(client, "it did not send a whole first frame in time");
            }

            return null;
        }
        catch (Exception exception) when (isHandshake && exception is AuthenticationException or IOException
            or SocketException or OperationCanceledException or ObjectDisposedException or CryptographicException)
        {
            gateway.Counters.FailedHandshakes.Add();
            if (!admission.Eviction.IsCancellationRequested)
            {
                gateway.Log.HandshakeFailed(client, TlsFailure.Describe(exception, gateway.Options, stopping));
            }

            return null;
        }
    }

    private SocketWire WithoutTls(NetworkStream connection, IPEndPoint client)
    {
        (IPAddress.IsLoopback(client.Address) ? gateway.Counters.PlainLocal : gateway.Counters.PlainRemote).Add();
        return new SocketWire(connection);
    }
}
