namespace Orleans.Coord.Client.Grains;

/// <summary>The silo in which a session runs, if that silo can have a replica.</summary>
internal interface IOwnSilo
{
    /// <summary>Connects to a tree. Returns null to leave the choice of a silo to Orleans' placement.</summary>
    /// <param name="name">The namespace; null or empty for the default tree.</param>
    /// <param name="cancellationToken">Gives up.</param>
    Task<Transport?> TryConnectAsync(string? name, CancellationToken cancellationToken);
}
