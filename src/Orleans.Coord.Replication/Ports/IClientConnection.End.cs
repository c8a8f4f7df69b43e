namespace Orleans.Coord.Replication;

public partial interface IClientConnection
{
    /// <summary>Whether <see cref="IsClosedByClient"/> can become true. If not, a grace is refused.</summary>
    internal bool SeesClientClose => false;

    /// <summary>
    /// Whether the client's side has closed or reset the connection. The replica reads it when it hears that the
    /// connection is gone, and starts the session's disconnect grace. It must be false for every end that the host
    /// causes or only suspects, because the client may not know of such an end.
    /// </summary>
    internal bool IsClosedByClient => false;
}
