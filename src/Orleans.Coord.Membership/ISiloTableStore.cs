namespace Orleans.Coord.Grains.Clustering;

/// <summary>Keeps the table of a cluster's silos.</summary>
internal interface ISiloTableStore
{
    /// <summary>Prepares the store. Called before anything else.</summary>
    Task InitializeAsync();

    /// <summary>Reads the table. Returns an empty one if there is none yet.</summary>
    Task<SiloTable> ReadAsync();

    /// <summary>Changes the newest table in one atomic step.</summary>
    /// <param name="change">Returns whether it changed anything. May be called again with a newer table.</param>
    /// <returns>What <paramref name="change"/> returned last.</returns>
    Task<bool> ChangeAsync(Func<SiloTable, bool> change);

    /// <summary>Records a silo's heartbeat outside the table, if the store can.</summary>
    /// <returns>False if the heartbeat must go into the table.</returns>
    Task<bool> TryWriteHeartbeatAsync(string silo, DateTime time) => Task.FromResult(false);

    /// <summary>Adds the heartbeats that are kept outside the table to its rows.</summary>
    Task ReadHeartbeatsAsync(SiloTable table) => Task.CompletedTask;
}
