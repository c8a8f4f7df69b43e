using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// The database of <c>Coord:Database</c>, where silos find each other and where replicas may keep their data. The
/// program brings the driver, so that applications with this package do not depend on it.
/// </summary>
internal interface IClusterDatabase
{
    /// <summary>Identifies the database. It contains no password.</summary>
    /// <exception cref="StartupException">The setting is not a connection string.</exception>
    string Name { get; }

    /// <summary>Throws unless the database has been prepared, and accepts writes.</summary>
    /// <exception cref="StartupException">The message says what is missing, and what to do.</exception>
    Task CheckAsync();

    /// <summary>Whether the database has this silo's replica.</summary>
    /// <exception cref="StartupException">The database cannot be reached or used.</exception>
    Task<bool> HasReplicaAsync();

    /// <summary>Repeats work while it fails because the database is away.</summary>
    /// <exception cref="StartupException">It failed for another reason.</exception>
    Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled);

    /// <summary>Gives a silo its membership table and, if the replicas are in the database, grain storage.</summary>
    void Configure(ISiloBuilder silo);

    /// <summary>A replica's records, in the grain storage of a silo that <see cref="Configure"/> has set up.</summary>
    IRecordStore RecordsOf(IServiceProvider silo, ReplicaId replica);
}
