namespace Orleans.Coord.Server.Owner;

/// <summary>
/// The database of <c>Coord:Database</c> or <c>AddCoordPostgres</c>, which has the log and Orleans' table of silos.
/// Another package brings the driver, so that applications with this one do not depend on it.
/// </summary>
internal interface IClusterDatabase
{
    /// <summary>The name of the grain storage provider that <see cref="Configure"/> adds.</summary>
    const string ProviderName = "coord";

    /// <summary>Identifies the database. It contains no password.</summary>
    /// <exception cref="StartupException">The setting is not a connection string.</exception>
    string Name { get; }

    /// <summary>Checks the database, and makes room for this silo among the others. It runs before each join.</summary>
    /// <exception cref="StartupException">The message says what is wrong, and what to do.</exception>
    Task PrepareAsync(CancellationToken cancelled);

    /// <summary>Whether a new silo may have this address. It may not if Orleans would mistake it for another.</summary>
    Task<bool> IsFreeAsync(SiloAddress silo, CancellationToken cancelled);

    /// <summary>Repeats work while it fails because the database is away.</summary>
    /// <exception cref="StartupException">It failed for another reason.</exception>
    Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled);

    /// <summary>Gives a silo its membership table, and the grain storage for the log.</summary>
    void Configure(ISiloBuilder silo);

    /// <summary>Reads the database's clock.</summary>
    Task<DateTimeOffset> ReadClockAsync();

    /// <summary>Records the application's session, so that the next process can end it. Returns at once.</summary>
    void NoteSession(long sessionId);

    /// <summary>The recorded sessions of the processes that are known to be gone. It returns each only once.</summary>
    long[] TakeLeftSessions();
}
