using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Tcp;

/// <summary>Finds the addresses of one member's host. While DNS is slow or down, the last answer stays valid.</summary>
/// <param name="ask">Asks DNS.</param>
/// <param name="firstPatience">How long to wait if there is no earlier answer.</param>
internal sealed class HostLookup(Func<Task<IPAddress[]>> ask, TimeSpan firstPatience)
{
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(200);

    private Task<IPAddress[]>? _pending;
    private IPAddress[] _known = [];
    private IPAddress? _preferred;

    /// <summary>Puts an address first. Drops a pending answer, which would be old by the next call.</summary>
    public void Worked(IPAddress address) => (_preferred, _pending) = (address, null);

    /// <summary>The addresses to try, in order. A late answer serves the next call.</summary>
    /// <exception cref="SocketException">The host does not exist, or DNS fails and has not answered before.</exception>
    /// <exception cref="IOException">DNS is slow and has not answered before.</exception>
    public async Task<IEnumerable<IPAddress>> FindAsync(CancellationToken stopping)
    {
        Task<IPAddress[]> lookup = _pending ?? ask();
        _pending = null;
        try
        {
            _known = await lookup.WaitAsync(_known.Length > 0 ? _patience : firstPatience, stopping);
        }
        catch (TimeoutException e)
        {
            _pending = lookup;
            if (_known.Length == 0)
            {
                throw new IOException("DNS has not answered yet. Check this machine's name servers", e);
            }
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.TryAgain && _known.Length > 0)
        {
            // If the address is out of date, the handshake shows that.
        }

        return _known.OrderByDescending(address => address.Equals(_preferred));
    }
}
