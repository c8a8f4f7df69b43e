using System.Globalization;

namespace Orleans.Coord.Chaos;

/// <summary>The ways in which users run silos.</summary>
internal enum Shape
{
    /// <summary><c>coord up</c> with <c>Members</c>, which has no Orleans.</summary>
    Standalone,

    /// <summary><c>coord up --cluster</c> on three silos, and <c>--join</c> on the others.</summary>
    Program,

    /// <summary>An application with <c>UseCoordCluster</c>: three members, one that joins, and further silos.</summary>
    Application,

    /// <summary>An application with <c>KeepClustering</c>: its own clustering, and three members with disks.</summary>
    Kept,

    /// <summary>An application with its own clustering, whose silos keep the log in its grain storage.</summary>
    Store,
}

/// <summary>What a run looks for.</summary>
internal enum Purpose
{
    /// <summary>Any broken promise, under all loads and random faults.</summary>
    Chaos,

    /// <summary>Leaks. Things come and go, and the only faults are restarts.</summary>
    Soak,

    /// <summary>Two holders, or a token that goes back, under a fixed script of faults.</summary>
    Promises,
}

/// <summary>What to run.</summary>
/// <param name="Silo">The program <c>coord</c>, a .dll.</param>
/// <param name="Folder">An empty folder for the disks.</param>
internal sealed record Options(string Silo, string Folder)
{
    public const string Usage =
        "usage: coord-chaos SILO.dll FOLDER [--shape standalone|program|application|kept|store] "
        + "[--application PROGRAM.dll] [--members N] [--further N] [--namespaces N] [--seconds N] [--recovery SECONDS] "
        + "[--seed N] [--faults NAME,NAME] [--links namespaces|proxies] [--trial chaos|soak|promises] "
        + "[--logs FOLDER] [--stock-client PROGRAM] [--holders PROGRAM.dll] [--stock-holders PROGRAM] "
        + "[--machine quiet|busy] [--store redis|postgres|call] [--postgres-tables SCRIPT] "
        + "[--postgres-programs FOLDER] [--pooler none|pgbouncer] [--ports open|closed]";

    public Shape Shape { get; init; }

    /// <summary>The .dll of <c>tests/Orleans.Coord.Chaos.Application</c>, or of <c>….Store</c>.</summary>
    public string Application { get; init; } = "";

    /// <summary>A program that uses another project's client, and prints facts; null for none.</summary>
    public string? StockClient { get; init; }

    /// <summary>The .dll of <c>tests/Orleans.Coord.Chaos.Application</c>, which runs the SDK's holders.</summary>
    public string Holders { get; init; } = "";

    /// <summary>The program that runs kazoo's holders.</summary>
    public string StockHolders { get; init; } = "";

    /// <summary>Orleans' provider for <c>redis</c> or <c>postgres</c>, or <c>call</c> for AddCoordPostgres.</summary>
    public string Store { get; init; } = "redis";

    /// <summary>The script that makes Orleans' tables in a PostgreSQL; null if the silos make their own.</summary>
    public string? PostgresTables { get; init; }

    /// <summary>The folder with PostgreSQL's programs.</summary>
    public string PostgresPrograms { get; init; } = "";

    /// <summary>Whether the silos reach their PostgreSQL through PgBouncer, in transaction mode.</summary>
    public bool HasPooler { get; init; }

    /// <summary>Whether a firewall keeps the silos from connecting to each other.</summary>
    public bool ArePortsClosed { get; init; }

    /// <summary>Whether other work may starve the silos, so that a healthy holder may lose its session.</summary>
    public bool IsMachineBusy { get; init; }

    /// <summary>Where each silo's output goes.</summary>
    public string Logs { get; init; } = Folder;

    /// <summary>How many silos there are.</summary>
    public int Members { get; init; } = 3;

    /// <summary>How many of an application's silos are further silos, which have no replica.</summary>
    public int Further { get; init; }

    /// <summary>The names of the namespaces beside the default tree.</summary>
    public IReadOnlyList<string> Namespaces { get; init; } = [];

    /// <summary>How long faults go on.</summary>
    public int Seconds { get; init; } = 60;

    /// <summary>How soon after the end of a fault everything must serve again.</summary>
    public TimeSpan Recovery { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Decides the faults and the choices of the load, though not the timing.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>The names of the only faults; null for all.</summary>
    public IReadOnlySet<string>? Faults { get; init; }

    /// <summary>Whether each silo has a host and a disk of its own. If not, there are proxies and folders.</summary>
    public bool HasHosts { get; init; } = true;

    public Purpose Purpose { get; init; }

    public bool IsSoak => Purpose == Purpose.Soak;

    /// <summary>Whether there are holders with sessions of their own, and rivals.</summary>
    public bool HasHolders => IsCluster && !IsSoak;

    /// <summary>Whether the silos form an Orleans cluster.</summary>
    public bool IsCluster => Shape != Shape.Standalone;

    /// <summary>Whether the silos are those of an application, which prints what was acknowledged to it.</summary>
    public bool IsApplication => Shape is Shape.Application or Shape.Kept or Shape.Store;

    /// <summary>Whether the application has AddCoordPostgres, whose silo may never end it.</summary>
    public bool HasCall => Shape == Shape.Store && Store == "call";

    /// <summary>
    /// For how long a silo blocks its thread pool. With a store, that outlasts its sessions. An application's own
    /// clustering may declare the silo dead after half a minute, and ours waits for more than a minute.
    /// </summary>
    public int BlockSeconds => Shape switch { Shape.Store => 45, Shape.Kept => 20, _ => 60 };

    /// <exception cref="FormatException">The arguments are not understood.</exception>
    public static Options Parse(string[] arguments)
    {
        if (arguments.Length < 2 || arguments.Length % 2 != 0)
        {
            throw new FormatException(Usage);
        }

        var options = new Options(arguments[0], arguments[1]);
        for (int i = 2; i < arguments.Length; i += 2)
        {
            string value = arguments[i + 1];
            options = arguments[i] switch
            {
                "--shape" when Enum.TryParse(value, ignoreCase: true, out Shape kind) => options with { Shape = kind },
                "--application" => options with { Application = value },
                "--stock-client" => options with { StockClient = value },
                "--logs" => options with { Logs = value },
                "--members" => options with { Members = Number(value) },
                "--further" => options with { Further = Number(value) },
                "--namespaces" =>
                    options with { Namespaces = [.. Enumerable.Range(1, Number(value)).Select(n => $"n{n}")] },
                "--seconds" => options with { Seconds = Number(value) },
                "--recovery" => options with { Recovery = TimeSpan.FromSeconds(Number(value)) },
                "--seed" => options with { Seed = ulong.Parse(value, CultureInfo.InvariantCulture) },
                "--faults" => options with { Faults = value.Split(',').ToHashSet(StringComparer.Ordinal) },
                "--links" when value is "namespaces" or "proxies" => options with { HasHosts = value == "namespaces" },
                "--trial" when Enum.TryParse(value, ignoreCase: true, out Purpose it) => options with { Purpose = it },
                "--holders" => options with { Holders = value },
                "--stock-holders" => options with { StockHolders = value },
                "--store" when value is "redis" or "postgres" or "call" => options with { Store = value },
                "--postgres-tables" => options with { PostgresTables = value },
                "--postgres-programs" => options with { PostgresPrograms = value },
                "--pooler" when value is "none" or "pgbouncer" => options with { HasPooler = value == "pgbouncer" },
                "--ports" when value is "open" or "closed" => options with { ArePortsClosed = value == "closed" },
                "--machine" when value is "quiet" or "busy" => options with { IsMachineBusy = value == "busy" },
                _ => throw new FormatException(Usage),
            };
        }

        return options switch
        {
            { IsCluster: true, HasHosts: false } => throw new FormatException("A cluster needs --links namespaces."),
            { IsCluster: true, Members: < 4, Purpose: not Purpose.Promises } =>
                throw new FormatException("Chaos and the soak need at least four members in a cluster."),
            { HasHolders: true } and ({ Holders: "" } or { StockHolders: "" }) =>
                throw new FormatException("A cluster needs --holders and --stock-holders."),
            { Purpose: Purpose.Promises, IsCluster: false } =>
                throw new FormatException("The promises need --shape program, application, kept or store."),
            { Further: > 0 } when options.Shape != Shape.Application || options.Members - options.Further < 3 =>
                throw new FormatException("Further silos need --shape application, and three members beside them."),
            { Shape: Shape.Standalone or Shape.Store } and ({ IsSoak: true } or { Namespaces.Count: > 0 }) =>
                throw new FormatException("Namespaces and the soak need --shape program or application."),
            { ArePortsClosed: true, Store: not "call" } =>
                throw new FormatException("Only the silos of --store call work with closed ports."),
            _ => options,
        };

        static int Number(string text) => int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);
    }
}
