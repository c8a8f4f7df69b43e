using System.Net;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.Server;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Postgres;

/// <summary>What the options and the environment make of one replica of an application.</summary>
/// <param name="Name">The application's name in the database.</param>
/// <param name="IsNameChosen">Whether the user has given it.</param>
/// <param name="Endpoint">Where the other replicas reach this one.</param>
/// <param name="Key">The user's key; null for the one in the database.</param>
/// <param name="NeedsKey">False only on a developer's loopback.</param>
/// <param name="IsTemporary">Whether the database may lose the data.</param>
internal sealed record ReplicaPlan(
    string Name, bool IsNameChosen, IPEndPoint Endpoint, EnsembleKey? Key, bool NeedsKey, bool IsTemporary)
{
    // The width of the tables' columns.
    private const int LongestName = 150;

    /// <exception cref="StartupException">An option cannot be used.</exception>
    public static ReplicaPlan Of(CoordPostgresOptions options, IHostEnvironment environment, string[] databaseHosts)
    {
        string name = options.Name ?? environment.ApplicationName;
        if (string.IsNullOrWhiteSpace(name) || name.Length > LongestName || name.Any(char.IsControl))
        {
            throw new StartupException(
                $"CoordPostgresOptions.Name is '{name}'; it must be a name of 1 to {LongestName} characters.");
        }

        bool isDevelopment = environment.IsDevelopment();
        IPAddress address = options.Address is { } chosen ? ParseAddress(chosen)
            : isDevelopment ? IPAddress.Loopback
            : AddressTowards(databaseHosts);
        bool isLoopback = IPAddress.IsLoopback(address);
        var endpoint = new IPEndPoint(address, PortAt(address, options.Port));
        string? temporary = CoordServerOptions.ValueOf(options.Settings, nameof(CoordSettings.TemporaryData));
        return new(
            name, options.Name is not null, endpoint, ParseKey(options.Key),
            NeedsKey: options.Key is not null || !isDevelopment || !isLoopback,
            IsTemporary: isDevelopment || (bool.TryParse(temporary, out bool isSet) && isSet));
    }

    /// <summary>Opens the port for the other replicas, and none for Orleans clients.</summary>
    public void SetEndpoints(EndpointOptions endpoints)
    {
        (endpoints.AdvertisedIPAddress, endpoints.SiloPort) = (Endpoint.Address, Endpoint.Port);
        endpoints.GatewayPort = 0;
        endpoints.SiloListeningEndpoint = new(ListeningAddress(Endpoint.Address), Endpoint.Port);
    }

    // An address that the machine does not have is a published port's, or a floating one.
    private static IPAddress ListeningAddress(IPAddress address) =>
        IPAddress.IsLoopback(address) || ThisMachine.Addresses.Contains(address) ? address
        : address.AddressFamily == IPAddress.Any.AddressFamily ? IPAddress.Any
        : IPAddress.IPv6Any;

    // A database on the loopback is often a sidecar, such as PgBouncer. It says nothing about where the others are.
    private static IPAddress AddressTowards(string[] databaseHosts) => ThisMachine.AddressFor(
        null,
        databaseHosts.Select(static host => host.Trim())
            .Select(static host => host.Count(static c => c == ':') == 1 ? host.Split(':')[0] : host)
            .Where(static host => !PeerSecurity.IsLoopback(host) && !Path.IsPathRooted(host)));

    private static IPAddress ParseAddress(string text) =>
        IPAddress.TryParse(text, out IPAddress? address) && !ListenAddress.IsWildcard(address)
            ? address
            : throw new StartupException(
                $"CoordPostgresOptions.Address is '{text}'; it must be the IP address at which the other replicas "
                + "reach this one.");

    private static int PortAt(IPAddress address, int? chosen)
    {
        IPAddress listening = ListeningAddress(address);
        if (chosen is { } port)
        {
            return FreePorts.IsFree(port, listening) ? port : throw new StartupException(
                $"CoordPostgresOptions.Port is {port}, which is in use or not a port. Give each replica on this "
                + "machine a port of its own, or leave the option out.");
        }

        // A firewall can name the usual port. The loopback has no firewall.
        const int Usual = EndpointOptions.DEFAULT_SILO_PORT;
        return !IPAddress.IsLoopback(address) && FreePorts.IsFree(Usual, listening)
            ? FreePorts.Prefer(Usual)
            : FreePorts.Find();
    }

    private static EnsembleKey? ParseKey(string? text)
    {
        try
        {
            return text is null ? null : EnsembleKey.Parse(text);
        }
        catch (FormatException e)
        {
            throw new StartupException($"CoordPostgresOptions.Key is not a key. {e.Message}", e);
        }
    }
}
