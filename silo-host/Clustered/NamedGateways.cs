using System.Net;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// The addresses of silos that clients' calls have named. A real client names another silo than this one only if it
/// has just lost that silo. Orleans keeps some memory for each address, and does not free all of it.
/// </summary>
/// <param name="own">The address of this silo's port for Orleans clients.</param>
internal sealed class NamedGateways(IPEndPoint own)
{
    // This silo is there from the start, so that nobody can take its place.
    private readonly HashSet<(IPEndPoint Address, int Hash)> _named =
        [WithHash(own), WithHash(new IPEndPoint(IPAddress.Loopback, own.Port))];

    /// <summary>Whether a call may name this address. With another hash, it is another address to Orleans.</summary>
    public bool Admit(IPEndPoint address, int hash)
    {
        lock (_named)
        {
            return _named.Contains((address, hash))
                || (_named.Count < CoordLimits.MaxNamedGateways && _named.Add((address, hash)));
        }
    }

    private static (IPEndPoint, int) WithHash(IPEndPoint address) =>
        (address, SiloAddress.New(address, 0).GetConsistentHashCode());
}
