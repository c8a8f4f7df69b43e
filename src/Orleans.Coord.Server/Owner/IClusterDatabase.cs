namespace Orleans.Coord.Server.Owner;

/// <summary>
/// The database of <c>Coord:Database</c>, which has the log and Orleans' table of silos. The program brings the driver,
/// so that applications with this package do not depend on it.
/// </summary>
internal interface IClusterDatabase
{
    /// <summary>The name of the grain storage provider that <see cref="Configure"/> adds.</summary>
    const string ProviderName = "coord";

    /// <summary>Identifies the database. It contains no password.</summary>
    /// <exception cref="StartupException">The setting is not a connection string.</exception>
    string Name { get; }

    /// <summary>Throws unless the database has been prepared, and accepts writes.</summary>
    /// <exception cref="StartupException">The message says what is missing, and what to do.</exception>
    Task CheckAsync();

    /// <summary>Repeats work while it fails because the database is away.</summary>
    /// <exception cref="StartupException">It failed for another reason.</exception>
    Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled);

    /// <summary>Gives a silo its membership table, and the grain storage for the log.</summary>
    void Configure(ISiloBuilder silo);
}
