using System.Net;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Postgres;

/// <summary>What the options and the environment make of an application's replica, or the settings of a silo.</summary>
/// <param name="Name">The application's name in the database.</param>
/// <param name="Address">Where the other replicas reach this one.</param>
/// <param name="IsTemporary">Whether the database may lose the data.</param>
internal sealed record ReplicaPlan(string Name, IPAddress Address, bool IsTemporary)
{
    // The width of the tables' columns.
    private const int LongestName = 150;

    /// <summary>Whether it is a silo of <c>coord up</c>, whose settings choose its ports and protect them.</summary>
    public bool IsProgram { get; private init; }

    /// <summary>Whether the user has given the name.</summary>
    public bool IsNameChosen { get; private init; } = true;

    /// <summary>The user's port for the other replicas; 0 for none.</summary>
    public int Port { get; private init; }

    /// <summary>The user's key; null for the one in the database.</summary>
    public EnsembleKey? Key { get; private init; }

    /// <summary>Whether that port has a key. An application has none only on a developer's loopback.</summary>
    public bool NeedsKey { get; private init; }

    /// <summary>Whether it runs in Development on its loopback, and so leaves the database to others.</summary>
    public bool GivesWay { get; private init; }

    /// <inheritdoc cref="Server.Owner.StoreRules.GoesOnAfterLoss"/>
    public bool GoesOnAfterLoss { get; private init; }

    /// <inheritdoc cref="Server.Owner.StoreRules.WayBack"/>
    public TimeSpan WayBack { get; private init; }

    // Testcontainers starts PostgreSQL with fsync = off, and a test may choose any name for its environment.
    private static bool IsTest => AppDomain.CurrentDomain.GetAssemblies().Any(
        static loaded => loaded.GetName().Name is "Microsoft.AspNetCore.Mvc.Testing" or "Testcontainers");

    public static ReplicaPlan Of(CoordSettings settings) =>
        new(settings.ClusterId, IPAddress.Parse(settings.SiloAddress), settings.TemporaryData) { IsProgram = true };

    /// <exception cref="StartupException">An option cannot be used.</exception>
    public static ReplicaPlan Of(
        CoordPostgresOptions options, CoordSettings settings, IHostEnvironment environment, string[] databaseHosts)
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
        bool givesWay = isDevelopment && IPAddress.IsLoopback(address);
        return new(name, address, IsTemporary: isDevelopment || settings.TemporaryData || IsTest)
        {
            IsNameChosen = options.Name is not null,
            Port = options.Port is { } port ? Checked(port, address) : 0,
            Key = ParseKey(options.Key),
            NeedsKey = options.Key is not null || !givesWay,
            GivesWay = givesWay,
            GoesOnAfterLoss = !options.StopAfterLostWrites,
            WayBack = options.WayBack,
        };
    }

    /// <summary>The port to try if the user has chosen none, so that a firewall can name it; 0 for any.</summary>
    /// <param name="hasOwnOrleans">Whether the application has a silo, which may want Orleans' usual port.</param>
    public int UsualPort(bool hasOwnOrleans) => Port != 0 || IPAddress.IsLoopback(Address) ? 0
        : FreePorts.Prefer(EndpointOptions.DEFAULT_SILO_PORT + (hasOwnOrleans ? 1 : 0));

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
                $"CoordPostgresOptions.Address is '{text}'; it must be the IP address at which the other processes "
                + "reach this one.");

    private static int Checked(int port, IPAddress address) =>
        FreePorts.IsFree(port, ListenAddress.ForProtected(address)) ? port : throw new StartupException(
            $"CoordPostgresOptions.Port is {port}, which is in use or not a port. Give each process on this machine a "
            + "port of its own, or leave the option out.");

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
