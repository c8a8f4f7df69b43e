namespace Orleans.Coord.Cli;

/// <summary>A server's address for clients.</summary>
/// <param name="Host">A name or an IP address, without brackets.</param>
/// <param name="Port">Its port.</param>
internal readonly record struct ServerAddress(string Host, int Port)
{
    private const int DefaultPort = 2181;

    /// <summary>Reads <c>HOST:PORT,HOST:PORT/ROOT</c>; ports and root may be left out.</summary>
    /// <exception cref="CliException">It cannot be read.</exception>
    public static (IReadOnlyList<ServerAddress> Servers, string Root) ParseList(string text)
    {
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        string root = slash < 0 ? "" : text[slash..].TrimEnd('\r', '\n').TrimEnd('/');
        if (root.StartsWith("//", StringComparison.Ordinal))
        {
            throw CliException.Usage($"'{text}' is a URL. Write the servers as HOST:PORT,HOST:PORT.");
        }

        ServerAddress[] servers = [.. InputList.Split(slash < 0 ? text : text[..slash]).Select(Parse)];
        return servers.Length > 0
            ? (servers, root)
            : throw CliException.Usage("--servers is empty. Write HOST:PORT,HOST:PORT.");
    }

    /// <inheritdoc/>
    public override string ToString() => HostPort.Format(Host, Port);

    private static ServerAddress Parse(string text) => HostPort.TryParse(text, out string host, out int? port)
        ? new(host, port ?? DefaultPort)
        : throw CliException.Usage($"'{text}' is not a server's address. Write HOST:PORT, such as 127.0.0.1:2181.");
}
