using System.Buffers;
using System.Net;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// The addresses of silos that clients' calls have named. A real client names another silo than this one only if it
/// has just lost that silo. Orleans keeps some memory for each address, and does not free all of it.
/// </summary>
/// <param name="own">The address of this silo's port for Orleans clients.</param>
/// <param name="siloPorts">Lists the ports at which the silos of the cluster listen for each other.</param>
internal sealed class NamedGateways(IPEndPoint own, Func<IEnumerable<IPEndPoint>> siloPorts)
{
    // Orleans also keeps each address in an argument or a context, for ten minutes, at ten times its size.
    private const int MaxValueBytes = 1 << 20;
    private const int PeriodMs = 600_000;

    private readonly HashSet<int> _values = [];
    private long _valueBytes;
    private long _periodEndsMs;

    // This silo is there from the start, so that nobody can take its place.
    private readonly HashSet<(IPEndPoint Address, int Hash)> _named =
        [WithHash(own), WithHash(new IPEndPoint(IPAddress.Loopback, own.Port))];

    /// <summary>Whether Orleans would pass a call for this address on, over the links that silos need.</summary>
    public bool IsForSilos(IPEndPoint address) => siloPorts().Any(
        silo => silo.Port == address.Port && silo.Address.MapToIPv6().Equals(address.Address.MapToIPv6()));

    /// <summary>Whether a call may name this address. With another hash, it is another address to Orleans.</summary>
    public bool Admit(IPEndPoint address, int hash)
    {
        lock (_named)
        {
            return _named.Contains((address, hash))
                || (_named.Count < CoordLimits.MaxNamedGateways && _named.Add((address, hash)));
        }
    }

    /// <summary>Whether a call may contain this value, which has addresses of silos. A repeated one is free.</summary>
    public bool Admit(in ReadOnlySequence<byte> value)
    {
        if (value.Length > MaxValueBytes)
        {
            return false;
        }

        HashCode hash = default;
        hash.AddBytes(value.IsSingleSegment ? value.FirstSpan : value.ToArray());
        lock (_values)
        {
            if (Environment.TickCount64 >= _periodEndsMs)
            {
                _values.Clear();
                (_valueBytes, _periodEndsMs) = (0, Environment.TickCount64 + PeriodMs);
            }

            return _values.Contains(hash.ToHashCode())
                || ((_valueBytes += value.Length) <= MaxValueBytes && _values.Add(hash.ToHashCode()));
        }
    }

    private static (IPEndPoint, int) WithHash(IPEndPoint address) =>
        (address, SiloAddress.New(address, 0).GetConsistentHashCode());
}
