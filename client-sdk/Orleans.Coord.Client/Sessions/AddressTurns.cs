using System.Net;

namespace Orleans.Coord.Client;

/// <summary>
/// The addresses of one name, in the order in which to try them. One name often stands for all members. Each address
/// that is tried goes to the back, so every other one has its turn before a silent or lost one is tried again.
/// </summary>
internal sealed class AddressTurns
{
    private readonly List<IPAddress> _order = [];

    public int Count
    {
        get
        {
            lock (_order)
            {
                return _order.Count;
            }
        }
    }

    /// <summary>Takes the name's current addresses. New ones come first, in random order to spread clients.</summary>
    public void Update(IPAddress[] addresses)
    {
        lock (_order)
        {
            IPAddress[] fresh = [.. addresses.Except(_order)];
            Random.Shared.Shuffle(fresh);
            _order.RemoveAll(known => !addresses.Contains(known));
            _order.InsertRange(0, fresh);
        }
    }

    public IPAddress Next()
    {
        lock (_order)
        {
            IPAddress next = _order[0];
            _order.RemoveAt(0);
            _order.Add(next);
            return next;
        }
    }

    /// <summary>Makes <see cref="Next"/> return the last address again.</summary>
    public void Again()
    {
        lock (_order)
        {
            _order.Insert(0, _order[^1]);
            _order.RemoveAt(_order.Count - 1);
        }
    }
}
