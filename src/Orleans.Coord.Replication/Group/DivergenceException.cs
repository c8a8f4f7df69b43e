namespace Orleans.Coord.Replication;

/// <summary>
/// After the same entry, this replica's state differs from that of a majority of the voters. It must stop. The message
/// names the entry and the digests, and says what to do.
/// </summary>
public sealed class DivergenceException(string message) : Exception(message);
