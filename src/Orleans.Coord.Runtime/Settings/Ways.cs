namespace Orleans.Coord.Runtime;

/// <summary>
/// The ways to run, by how they are started. A silo has one of them. A setting names those in which it has an effect,
/// and is refused in the others.
/// </summary>
[Flags]
internal enum Ways
{
    None = 0,

    /// <summary>A service: <c>coord up</c>.</summary>
    Program = 1,

    /// <summary>A service without Orleans: <c>coord up --host standalone</c>.</summary>
    Standalone = 2,

    /// <summary>A service inside another process.</summary>
    CoordServer = 4,

    /// <summary>An Orleans cluster with disks.</summary>
    UseCoordCluster = 8,

    /// <summary>An Orleans cluster with disks, whose membership and endpoints are the application's.</summary>
    KeepClustering = 16,

    /// <summary>The log in a store: <c>coord up</c> with a database.</summary>
    ProgramWithStore = 32,

    /// <summary>The log in a store: an application's silo.</summary>
    AddCoord = 64,

    Store = ProgramWithStore | AddCoord,
    Grid = Program | UseCoordCluster | KeepClustering,
    NoOrleans = Standalone | CoordServer,
    Disks = Grid | NoOrleans,
    OwnOrleans = Program | ProgramWithStore,
    Programs = OwnOrleans | Standalone,
    All = Disks | Store,
}

/// <summary>The words of the setting <c>Coord:Host</c>.</summary>
internal static class Hosts
{
    /// <summary>The program starts Orleans.</summary>
    public const string Orleans = "orleans";

    /// <summary>The program leaves Orleans out.</summary>
    public const string Standalone = "standalone";
}

/// <summary>Finds the program's way, and refuses the settings that have no effect in a way.</summary>
internal static class WaysToRun
{
    private static readonly (Ways Way, string Name)[] _names =
    [
        (Ways.Program, "`coord up`"),
        (Ways.Standalone, "`coord up --host standalone`"),
        (Ways.CoordServer, "`CoordServer`"),
        (Ways.UseCoordCluster, "`UseCoordCluster`"),
        (Ways.KeepClustering, "`KeepClustering`"),
        (Ways.ProgramWithStore, "`Storage=GrainStorage`"),
        (Ways.AddCoord, "`AddCoord`"),
    ];

    /// <summary>The way in which <c>coord up</c> runs with these settings.</summary>
    public static Ways OfProgram(CoordSettings settings)
    {
        bool isStandalone = settings.Host.Length > 0 ? settings.Host == Hosts.Standalone : settings.HasMembers;
        return isStandalone ? Ways.Standalone : settings.IsInStore ? Ways.ProgramWithStore : Ways.Program;
    }

    /// <summary>Whether a way is one of these.</summary>
    public static bool IsIn(this Ways way, Ways ways) => (way & ways) != Ways.None;

    /// <summary>The ways as users start them, separated by commas.</summary>
    public static string NamesOf(Ways ways) =>
        string.Join(", ", _names.Where(one => one.Way.IsIn(ways)).Select(static one => one.Name));

    /// <summary>
    /// Refuses each setting that would do nothing. A silo that ignored one could serve a tree of its own beside the
    /// group that was meant, or leave a port open that was meant to be protected.
    /// </summary>
    /// <param name="way">The silo's way.</param>
    /// <param name="settings">As the user gave them.</param>
    /// <param name="hasGateway">Whether the silo has a port for clients.</param>
    /// <exception cref="StartupException">The message names the setting, and never its value.</exception>
    public static void Check(Ways way, CoordSettings settings, bool hasGateway = true)
    {
        if (way == Ways.Program && settings.Database.Length > 0)
        {
            throw new StartupException(
                "Setting Coord:Database needs Coord:Storage=GrainStorage, which keeps the log in that database. Silos "
                + "with disks need no database: stop them all, remove the setting, and start each with its directory "
                + "and with --cluster 1=HOST,2=HOST,3=HOST, or a single silo without --cluster.");
        }

        if (way == Ways.ProgramWithStore && settings.Database.Length == 0)
        {
            throw new StartupException(
                "Setting Coord:Storage is 'GrainStorage'; it must be Disk unless Coord:Database names the PostgreSQL "
                + "database that keeps the log.");
        }

        if (way.IsIn(Ways.Disks & ~BackupSettings.WaysWithS3)
            && settings.Backup.To.Contains("://", StringComparison.Ordinal))
        {
            throw new StartupException(
                $"Setting Coord:Backup:To is {settings.Backup.To}, but a silo inside another program can write backups "
                + "only to a folder.");
        }

        foreach (Setting setting in Setting.All.Where(one => !way.IsIn(one.Declared.Ways) && one.IsChanged(settings)))
        {
            throw new StartupException(
                $"Setting Coord:{setting.Path} has no effect with {NamesOf(way)}. Remove the setting, or run the silo "
                + $"with one of these: {NamesOf(setting.Declared.Ways)}.");
        }

        if (!hasGateway)
        {
            Refuse(
                settings, ["AdminPort", "ClientAddress", "ClientTls", "FourLetterWords", "MaxConnectsPerSecond"],
                "without ClientPort. Set both, or neither.");
        }

        if (way.IsIn(Ways.NoOrleans) && !settings.HasList)
        {
            Refuse(
                settings, ["PeerTls", "TrustNetwork", "LinkPort"],
                "on a server that has no other members. Remove the setting, or name the members in Coord:Cluster.");
        }
    }

    private static void Refuse(CoordSettings settings, string[] names, string reason)
    {
        if (Setting.All.FirstOrDefault(one => names.Contains(one.Path.Split(':')[0]) && one.IsChanged(settings))
            is { } unused)
        {
            throw new StartupException($"Setting Coord:{unused.Path} has no effect {reason}");
        }
    }
}
