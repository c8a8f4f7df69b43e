using Npgsql;

namespace Orleans.Coord.Postgres;

/// <summary>Options of <c>AddCoordPostgres</c>. Most applications need none.</summary>
public sealed class CoordPostgresOptions
{
    /// <summary>
    /// Processes with one name share their locks, jobs and configuration, and other names keep apart. By default it is
    /// the host's application name. That default is refused if the database knows only other names.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// The schema of the tables. By default it comes from the account's search path, and a first start is refused if
    /// another schema has the tables already. Processes with different schemas keep apart, whatever their names are.
    /// </summary>
    public string? Schema { get; set; }

    /// <summary>
    /// The IP address at which the other replicas reach this one. By default it is the loopback in Development, and
    /// otherwise this machine's address on the way to the database.
    /// </summary>
    public string? Address { get; set; }

    /// <summary>
    /// The port for the other replicas. By default it is 11111, or 11112 beside an Orleans silo of your own. It is any
    /// free port if that one is taken or the replica is on the loopback.
    /// </summary>
    public int? Port { get; set; }

    /// <summary>
    /// The key that keeps strangers off that port, as <c>coord key new</c> makes it. By default the first replica makes
    /// one, which is kept in the database, and changes every day.
    /// </summary>
    public string? Key { get; set; }

    /// <summary>
    /// How long the locks of a replica that has crashed stay, and how long those of the others outlast a database that
    /// is away. Default 30 s. <c>Configure&lt;CoordClientOptions&gt;</c> sets all other options of the client.
    /// </summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Whether the replicas serve no locks after the database has gone back to an older state, until all of them were
    /// stopped together. By default they go on by themselves, once every holder has given up its lock.
    /// </summary>
    public bool StopAfterLostWrites { get; set; }

    /// <summary>Changes how the database is reached, for instance with a provider of short-lived passwords.</summary>
    public Action<NpgsqlDataSourceBuilder>? ConfigureDataSource { get; set; }

    /// <summary>
    /// Settings by the names in <c>docs/reference/settings.md</c>, as <c>AddCoord</c> takes them. For instance,
    /// <c>["ClientPort"]</c> opens a port for <c>coord</c> and for ZooKeeper clients. They override those in the
    /// section <c>Coord</c> of the configuration.
    /// </summary>
    public IDictionary<string, string?> Settings { get; } = new Dictionary<string, string?>(SaslUserNames.Comparer);

    /// <summary>An application can be rolled back across a package update for so long. Only tests change it.</summary>
    internal TimeSpan WayBack { get; set; } = TimeSpan.FromDays(7);
}
