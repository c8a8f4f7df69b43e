using System.Net;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// The addresses of other silos that clients have asked this silo to pass a call to. A real client does that only if
/// it has just lost that silo. Orleans keeps some memory for each address, and never frees it.
/// </summary>
/// <param name="own">The address of this silo's port for Orleans clients.</param>
internal sealed class NamedGateways(IPEndPoint own)
{
    private readonly HashSet<IPEndPoint> _named = [];

    /// <summary>Whether a call may name this address.</summary>
    public bool Admit(IPEndPoint address)
    {
        // Orleans takes any loopback address for its own.
        if (address.Port == own.Port && (address.Address.Equals(own.Address) || IPAddress.IsLoopback(address.Address)))
        {
            return true;
        }

        lock (_named)
        {
            return _named.Contains(address) || (_named.Count < CoordLimits.MaxNamedGateways && _named.Add(address));
        }
    }
}
