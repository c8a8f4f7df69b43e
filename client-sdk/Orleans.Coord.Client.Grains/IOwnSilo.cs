namespace Orleans.Coord.Client.Grains;

/// <summary>The silo in which a session runs, if that silo can have a replica.</summary>
internal interface IOwnSilo
{
    /// <summary>Connects to this silo's replica of a tree; null if it has none that runs.</summary>
    /// <param name="name">The namespace; null or empty for the default tree.</param>
    Transport? TryConnect(string? name);
}
