using System.Net;

namespace Orleans.Coord.Client;

/// <summary>The servers of a connection string, handed out in turn, so that a lost one is not tried next.</summary>
internal sealed class ServerList
{
    private const int DefaultPort = 2181;
    private readonly DnsEndPoint[] _servers;
    private int _next;

    private ServerList(DnsEndPoint[] servers, string root)
    {
        _servers = servers;
        Root = root;
    }

    /// <summary>The path after the servers; <c>/</c> when there is none.</summary>
    public string Root { get; }

    public int Count => _servers.Length;

    /// <summary>Whether all servers are on this machine, as far as their names tell.</summary>
    public bool IsLoopback => Array.TrueForAll(_servers, static server => IsLoopbackName(server.Host));

    /// <summary>Whether a host is <c>localhost</c>, or an address of the loopback.</summary>
    public static bool IsLoopbackName(string host) => host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));

    public bool Contains(DnsEndPoint server) => Array.IndexOf(_servers, server) >= 0;

    public ServerList WithRoot(string root) => new(_servers, root);

    public DnsEndPoint Next()
    {
        DnsEndPoint server = _servers[_next];
        _next = (_next + 1) % _servers.Length;
        return server;
    }

    /// <summary>Makes <see cref="Next"/> return the last server again.</summary>
    public void Again() => _next = (_next + _servers.Length - 1) % _servers.Length;

    public static ServerList Parse(string connectionString, bool shuffle)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        int slash = connectionString.IndexOf('/', StringComparison.Ordinal);
        string hosts = slash < 0 ? connectionString : connectionString[..slash];
        string root = slash < 0 ? "/" : connectionString[slash..];
        DnsEndPoint[] servers = hosts
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(ParseServer)
            .ToArray();
        if (servers.Length == 0)
        {
            throw new FormatException($"'{connectionString}' names no server");
        }

        if (shuffle)
        {
            Random.Shared.Shuffle(servers);
        }

        return new(servers, root);
    }

    private static DnsEndPoint ParseServer(string text)
    {
        bool isValid = HostPort.TryParse(text, out string host, out int? port);
        // Without brackets, the end of an IPv6 address could be meant as a port.
        if (host.Length == 0 || (text[0] != '[' && host.Contains(':', StringComparison.Ordinal)))
        {
            throw new FormatException($"'{text}' is not host:port");
        }

        return isValid ? new(host, port ?? DefaultPort) : throw new FormatException($"'{text}' has no valid port");
    }
}
