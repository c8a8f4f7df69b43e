using System.Net;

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
    private readonly List<(T Connection, IPAddress? Address)> _waiting = [];

    /// <summary>How many there are.</summary>
    public int Count
    {
        get
        {
            lock (_waiting)
            {
                return _waiting.Count;
            }
        }
    }

    /// <summary>Adds a connection. Returns the one that must be closed for it, or null.</summary>
    /// <param name="connection">The new one.</param>
    /// <param name="remote">Where it comes from.</param>
    /// <param name="isFull">Whether one must be closed even below the limit. That may be the new one.</param>
    public T? Add(T connection, EndPoint? remote, bool isFull = false)
    {
        lock (_waiting)
        {
            _waiting.Add((connection, (remote as IPEndPoint)?.Address));
            if (!isFull && _waiting.Count <= limit)
            {
                return null;
            }

            T oldest = _waiting.GroupBy(one => one.Address).MaxBy(group => group.Count())!.First().Connection;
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
}
