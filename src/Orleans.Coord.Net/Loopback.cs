using System.Net;

namespace Orleans.Coord;

/// <summary>Tells the callers on this machine from those that only seem to be here.</summary>
internal static class Loopback
{
    /// <summary>
    /// Whether a caller's address is the one that this machine's programs get. The rest of 127.0.0.0/8 does not count,
    /// because a service mesh's sidecar passes on the whole network's connections from there, Istio's from 127.0.0.6.
    /// </summary>
    public static bool IsThisMachine(IPAddress? caller) => IPAddress.IPv6Loopback.Equals(caller)
        || IPAddress.Loopback.Equals(caller is { IsIPv4MappedToIPv6: true } ? caller.MapToIPv4() : caller);
}
