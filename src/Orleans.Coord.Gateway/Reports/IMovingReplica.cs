namespace Orleans.Coord.Gateway;

/// <summary>
/// A replica that runs now in this process and now in another, as the owner of a log in a store does. While it runs
/// here, its own gateway answers at the admin port. Otherwise this report feeds the probes and the metrics.
/// </summary>
internal interface IMovingReplica : IServerReport
{
    /// <summary>The replica's gateway; null while it runs elsewhere.</summary>
    GatewayServer? Here { get; }

    /// <summary>Tells an operator where the replica is, or why it is nowhere.</summary>
    string Elsewhere { get; }
}
