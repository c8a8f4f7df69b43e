using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>Which connections of a silo pass through its proxy.</summary>
/// <param name="AllPorts">False if only Orleans' port does. The admin port never does, as for a kubelet.</param>
/// <param name="Outgoing">Whether those that the silo opens do, too.</param>
/// <param name="ToItself">Whether those that it opens to itself do, too.</param>
internal sealed record Coverage(bool AllPorts, bool Outgoing, bool ToItself)
{
    public override string ToString() => (AllPorts ? "all ports, " : "Orleans' port, ")
        + (!Outgoing ? "incoming only" : ToItself ? "both ways" : "both ways but not to itself");
}

/// <summary>
/// A transparent proxy on a silo's host, as a service mesh has it. The host's firewall redirects connections to it.
/// </summary>
internal sealed class Sidecar : IDisposable
{
    private const int Port = 15006;

    private readonly ConcurrentDictionary<Relay, bool> _relays = new();
    private readonly string _host;
    private readonly IPAddress _address;
    private readonly Socket _listener;
    private volatile bool _hasCrashed;

    /// <summary>Starts it, and resets the connections that it covers, so that the silos open them through it.</summary>
    public Sidecar(Member member, Coverage coverage)
    {
        (_host, _address) = (NamespaceNetwork.Name(member.Id), IPAddress.Parse(member.Host));
        _listener = HostSockets.Open(_host);
        _listener.Bind(new IPEndPoint(IPAddress.Any, Port));
        _listener.Listen();
        _ = AcceptAsync();

        string ports = coverage.AllPorts ? $"!= {Member.AdminPort}" : $"{NamespaceNetwork.SiloPort}";
        string redirect = $"tcp dport {ports} redirect to :{Port}";
        string others = coverage.ToItself ? "" : $"ip daddr != {{ {_address}, 127.0.0.0/8 }}";
        OnHost(
            "nft",
            "add table ip mesh; add chain ip mesh in { type nat hook prerouting priority -100; }; "
                + "add chain ip mesh out { type nat hook output priority -100; }; "
                + $"add rule ip mesh in {redirect}; "
                + (coverage.Outgoing ? $"add rule ip mesh out mark != {HostSockets.Mark} {others} {redirect}" : ""));
        string covered = coverage.AllPorts
            ? $"sport != :{Member.AdminPort}"
            : $"sport = :{NamespaceNetwork.SiloPort}"
                + (coverage.Outgoing ? $" or dport = :{NamespaceNetwork.SiloPort}" : "");
        OnHost("ss", "--kill", "--tcp", "--numeric", "state", "established", $"( {covered} ) and sport != :{Port}");
    }

    /// <summary>The connections that pass through it now.</summary>
    public IReadOnlyList<Relay> Relays => [.. _relays.Keys];

    /// <summary>From now on, new connections are refused.</summary>
    public void StopListening() => _listener.Dispose();

    /// <summary>Closes everything at once. The firewall still redirects, so new connections are refused.</summary>
    public void Crash()
    {
        _hasCrashed = true;
        StopListening();
        foreach (Relay relay in Relays)
        {
            relay.Dispose();
        }
    }

    /// <summary>Takes the proxy away. New connections are direct.</summary>
    public void Dispose()
    {
        // The empty chains stay, because they still translate the last packets of the connections that end.
        OnHost("nft", "flush table ip mesh");
        Crash();
    }

    private void OnHost(params string[] words) => Shell.Run(["ip", "netns", "exec", _host, .. words]);

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = RelayAsync(await _listener.AcceptAsync());
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It has stopped listening.
        }
    }

    private async Task RelayAsync(Socket caller)
    {
        Socket callee = HostSockets.Open(_host);
        bool isOutgoing = IPAddress.IsLoopback(((IPEndPoint)caller.LocalEndPoint!).Address);
        using Relay relay = isOutgoing ? new Relay(caller, callee) : new Relay(callee, caller);
        _relays[relay] = true;
        try
        {
            caller.NoDelay = true;
            await callee.ConnectAsync(HostSockets.OriginalDestination(caller));
            if (!_hasCrashed)
            {
                await relay.RunAsync();
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The caller sees its connection end, as with any proxy that cannot reach the other side.
        }
        finally
        {
            _relays.TryRemove(relay, out _);
        }
    }
}

/// <summary>One connection through a proxy: a socket towards its silo, and one towards the peer.</summary>
internal sealed class Relay(Socket silo, Socket peer) : IDisposable
{
    private volatile bool _isHalfClosed;

    /// <summary>Passes bytes on, until the connection ends.</summary>
    public Task RunAsync() => Task.WhenAll(PassAsync(silo, peer), PassAsync(peer, silo));

    /// <summary>Closes one side. The other stays open, and what it sends vanishes.</summary>
    public void CloseOneSide(bool ofSilo)
    {
        _isHalfClosed = true;
        Close(ofSilo ? silo : peer);
    }

    public void Dispose()
    {
        Close(silo);
        Close(peer);
    }

    private static void Close(Socket socket)
    {
        try
        {
            // Otherwise .NET resets a socket that is being read.
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It is not connected.
        }

        socket.Dispose();
    }

    private async Task PassAsync(Socket from, Socket to)
    {
        byte[] buffer = new byte[16 << 10];
        try
        {
            while (await from.ReceiveAsync(buffer) is > 0 and int count)
            {
                if (!_isHalfClosed)
                {
                    await to.SendAsync(buffer.AsMemory(0, count));
                }
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended.
        }

        if (!_isHalfClosed)
        {
            Dispose();
        }
    }
}
