using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord;

/// <summary>
/// Connects to a name that may have several addresses (RFC 8305). .NET tries them one after the other, so it waits for
/// minutes if a firewall drops the packets to the first, as many do with IPv6.
/// </summary>
internal static class Dialling
{
    private static readonly TimeSpan _headStart = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns a socket to the first address of the host that answers.</summary>
    /// <exception cref="SocketException">The host is unknown, or all its addresses fail.</exception>
    public static async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = IPAddress.TryParse(host, out IPAddress? literal)
            ? [literal]
            : await Dns.GetHostAddressesAsync(host, cancellationToken).WaitAsync(cancellationToken)
                .ConfigureAwait(false);
        return await RaceAsync(addresses, (address, ends) => ConnectAsync(address, port, ends), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Does the same for <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken) => new NetworkStream(
        await ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellationToken).ConfigureAwait(false),
        ownsSocket: true);

    /// <summary>Starts the next attempt when one fails, or has had its head start. The first success wins.</summary>
    internal static async Task<T> RaceAsync<T>(
        IPAddress[] addresses, Func<IPAddress, CancellationToken, Task<T>> connect, CancellationToken cancellationToken)
        where T : IDisposable
    {
        // The families take turns, so that many dead addresses of one do not hold up the other.
        var waiting = new Queue<IPAddress>(addresses.GroupBy(static address => address.AddressFamily)
            .SelectMany(static family => family.Select(static (address, turn) => (Address: address, Turn: turn)))
            .OrderBy(static one => one.Turn).Select(static one => one.Address));
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Task<T>> running = [];
        SocketException? failure = null;
        try
        {
            while (waiting.Count + running.Count > 0)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (waiting.TryDequeue(out IPAddress? next))
                {
                    running.Add(connect(next, race.Token));
                }

                Task pause = Task.Delay(waiting.Count > 0 ? _headStart : Timeout.InfiniteTimeSpan, race.Token);
                if (await Task.WhenAny([.. running, pause]).ConfigureAwait(false) is Task<T> ended
                    && running.Remove(ended))
                {
                    try
                    {
                        return await ended.ConfigureAwait(false);
                    }
                    catch (SocketException e)
                    {
                        // A refusal shows that the host is there, so it says more than a missing route.
                        failure = failure?.SocketErrorCode == SocketError.ConnectionRefused ? failure : e;
                    }
                }
            }

            throw failure ?? new SocketException((int)SocketError.HostNotFound);
        }
        finally
        {
            await race.CancelAsync().ConfigureAwait(false);
            foreach (Task<T> loser in running)
            {
                await ((Task)loser).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (loser.IsCompletedSuccessfully)
                {
                    (await loser.ConfigureAwait(false)).Dispose();
                }
            }
        }
    }

    private static async Task<Socket> ConnectAsync(IPAddress address, int port, CancellationToken cancellationToken)
    {
        address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.NoDelay = true;
            await socket.ConnectAsync(address, port, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
