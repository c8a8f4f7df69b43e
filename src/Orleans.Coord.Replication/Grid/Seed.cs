namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// A restored tree that a silo has stored as the data of a founder. The namespace begins with that one member, and the
/// planner adds the others. They get the tree from it, as in any move.
/// </summary>
/// <param name="Silo">The silo.</param>
/// <param name="Space">The id of the new namespace.</param>
/// <param name="Incarnation">That of the data. Null only asks whether the request would be granted.</param>
/// <param name="Zxid">The zxid at which the tree begins.</param>
/// <param name="Replaces">The id of the namespace that has the name now, and has lost its majority.</param>
internal sealed record Seed(int Silo, long Space = 0, string? Incarnation = null, long Zxid = 0, long? Replaces = null);
