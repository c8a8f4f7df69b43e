using System.Collections.Concurrent;
using System.Net;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The open connections, and the limits on their number. At a limit, a new connection replaces the oldest one that has
/// not sent anything yet. Real clients send their first bytes at once.
/// </summary>
internal sealed class ConnectionTable(int maxConnections, int maxPerAddress)
{
    // The last part of the connections is for addresses that have few. So an operator gets in during a flood.
    private const int SparePart = 64;
    private const int Few = 16;

    private readonly ConcurrentDictionary<ClientConnection, byte> _connections = new();
    private readonly Dictionary<IPAddress, AddressCount> _perAddress = [];
    private readonly LinkedList<Admission> _silent = [];
    private readonly Lock _lock = new();
    private int _count;
    private long _evicted;

    /// <summary>How many connections are open.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Silent connections that were replaced by new ones.</summary>
    public long Evicted => Volatile.Read(ref _evicted);

    /// <summary>The open connections, in no order. The sweep asks each second, so this makes no copy.</summary>
    public IEnumerable<ClientConnection> All => _connections.Select(static pair => pair.Key);

    /// <summary>Resets the counts of each connection, as <c>crst</c> asks.</summary>
    public void ResetStatistics()
    {
        foreach (ClientConnection connection in All)
        {
            connection.Statistics.Reset();
        }
    }

    /// <summary>Adds a connection.</summary>
    /// <param name="address">The client's address.</param>
    /// <param name="abort">Ends the connection, if another one replaces it.</param>
    /// <param name="refusal">Why the connection is refused.</param>
    /// <returns>
    /// The place to pass to <see cref="Spoke"/> and <see cref="Leave"/>; null if the connection is refused.
    /// </returns>
    public Admission? TryAdmit(IPAddress address, Action abort, out string refusal)
    {
        Action? evict;
        Admission? evicted;
        var admission = new Admission(address, abort);
        lock (_lock)
        {
            if (!_perAddress.TryGetValue(address, out AddressCount? own))
            {
                own = new AddressCount();
                _perAddress.Add(address, own);
            }

            int spare = own.Count < Few ? 0 : maxConnections / SparePart;
            bool isFull = maxConnections > 0 && _count >= maxConnections - spare;
            bool isOwnFull = maxPerAddress > 0 && own.Count >= maxPerAddress;
            // An address with many connections must not replace those that came in through the spare part.
            bool replacesOwn = isOwnFull || (spare > 0 && _count > maxConnections - spare);
            evicted = replacesOwn ? own.Silent.First?.Value : isFull ? _silent.First?.Value : null;
            if (evicted is null && (isFull || isOwnFull))
            {
                refusal = isOwnFull
                    ? $"the limit of {maxPerAddress} connections from one address is reached "
                        + "(Coord:MaxClientConnections)"
                    : _count < maxConnections
                    ? $"nearly all {maxConnections} connections are taken (Coord:MaxConnections), and its address has "
                        + "many of them"
                    : $"the limit of {maxConnections} connections is reached (Coord:MaxConnections)";
                ForgetIfUnused(address, own);
                return null;
            }

            evict = evicted?.Abort;
            if (evicted is not null)
            {
                CountOut(evicted);
                _evicted++;
            }

            // The address may have been removed together with the replaced connection.
            _perAddress[address] = own;
            own.Count++;
            _count++;
            admission.InAll = _silent.AddLast(admission);
            admission.InOwn = own.Silent.AddLast(admission);
        }

        refusal = "";
        evict?.Invoke();
        _ = evicted?.Eviction.CancelAsync();
        return admission;
    }

    /// <summary>Notes that the client has sent its first frame.</summary>
    public void Spoke(Admission admission)
    {
        lock (_lock)
        {
            NoLongerSilent(admission);
        }
    }

    /// <summary>Gives back a connection's place.</summary>
    public void Leave(Admission admission)
    {
        lock (_lock)
        {
            if (!admission.HasLeft)
            {
                CountOut(admission);
            }
        }
    }

    /// <summary>Makes a connection visible to the sweep, to shutdown and to <c>cons</c>.</summary>
    public void Add(ClientConnection connection) => _connections.TryAdd(connection, 0);

    /// <summary>Forgets a connection.</summary>
    public void Remove(ClientConnection connection) => _connections.TryRemove(connection, out _);

    private void CountOut(Admission admission)
    {
        NoLongerSilent(admission);
        admission.HasLeft = true;
        _count--;
        AddressCount own = _perAddress[admission.Address];
        own.Count--;
        ForgetIfUnused(admission.Address, own);
    }

    private void NoLongerSilent(Admission admission)
    {
        if (admission.InAll is not null)
        {
            _silent.Remove(admission.InAll);
            _perAddress[admission.Address].Silent.Remove(admission.InOwn!);
            admission.InAll = null;
            admission.InOwn = null;
            admission.Abort = null;
        }
    }

    private void ForgetIfUnused(IPAddress address, AddressCount own)
    {
        if (own.Count == 0)
        {
            _perAddress.Remove(address);
        }
    }

    private sealed class AddressCount
    {
        public int Count { get; set; }

        public LinkedList<Admission> Silent { get; } = [];
    }
}

/// <summary>A connection's place among the open ones.</summary>
internal sealed class Admission(IPAddress address, Action abort)
{
    /// <summary>The client's address.</summary>
    public IPAddress Address { get; } = address;

    /// <summary>
    /// Cancelled if another connection replaces it. No limit counts it then, so it must stop waiting for anything.
    /// </summary>
    public CancellationTokenSource Eviction { get; } = new();

    /// <summary>Whether it was removed. Only the table uses it.</summary>
    public bool HasLeft { get; set; }

    /// <summary>Its place among the silent connections. Only the table uses it.</summary>
    public LinkedListNode<Admission>? InAll { get; set; }

    /// <summary>Its place among the silent connections of its address. Only the table uses it.</summary>
    public LinkedListNode<Admission>? InOwn { get; set; }

    /// <summary>Ends the connection; null once it is no longer silent. Only the table uses it.</summary>
    public Action? Abort { get; set; } = abort;
}
