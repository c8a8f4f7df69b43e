using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord;

/// <summary>
/// Connections that have not identified themselves yet, up to a limit. Beyond it, the address with the most connections
/// loses its oldest one. So an address that opens many connections loses its own ones, and a member needs its place
/// only for a moment.
/// </summary>
/// <typeparam name="T">What stands for a connection.</typeparam>
internal sealed class Strangers<T>(int limit)
    where T : class
{
    private readonly List<(T Connection, IPAddress? Address, object? Network)> _waiting = [];

    /// <summary>Adds a connection. Returns the one that must be closed for it, or null.</summary>
    /// <param name="connection">The new one.</param>
    /// <param name="remote">Where it comes from.</param>
    public T? Add(T connection, EndPoint? remote)
    {
        lock (_waiting)
        {
            IPAddress? address = (remote as IPEndPoint)?.Address;
            _waiting.Add((connection, address, NetworkOf(address)));
            if (_waiting.Count <= limit)
            {
                return null;
            }

            T oldest = _waiting.GroupBy(one => one.Network).MaxBy(group => group.Count())!
                .GroupBy(one => one.Address).MaxBy(group => group.Count())!.First().Connection;
            Remove(oldest);
            return oldest;
        }
    }

    /// <summary>Removes a connection that has identified itself, or has ended.</summary>
    /// <returns>False if it was already evicted.</returns>
    public bool Remove(T connection)
    {
        lock (_waiting)
        {
            return _waiting.RemoveAll(one => one.Connection == connection) > 0;
        }
    }

    // With IPv6, one machine may own all addresses that have the same first 64 bits.
    private static object? NetworkOf(IPAddress? address) =>
        address is { AddressFamily: AddressFamily.InterNetworkV6, IsIPv4MappedToIPv6: false }
            ? BitConverter.ToInt64(address.GetAddressBytes())
            : address;
}
