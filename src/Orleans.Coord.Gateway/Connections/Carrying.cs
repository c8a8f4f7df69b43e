using System.Net;
using System.Runtime.CompilerServices;

[assembly: InternalsVisibleTo("Orleans.Coord.Server")]

namespace Orleans.Coord.Gateway;

/// <summary>
/// A frontend that has no replica, and passes each connection's bytes to another silo. The gateway still listens,
/// limits the number of connections, and ends TLS.
/// </summary>
internal interface IConnectionCarrier
{
    /// <summary>Carries a connection until either side ends it. It fails only as the wire does.</summary>
    /// <param name="wire">The client's connection.</param>
    /// <param name="client">Its address.</param>
    /// <param name="spoke">Call it when the client's first bytes have come.</param>
    /// <param name="stopping">Cancelled when the gateway stops.</param>
    Task CarryAsync(ClientWire wire, IPEndPoint client, Action spoke, CancellationToken stopping);
}
