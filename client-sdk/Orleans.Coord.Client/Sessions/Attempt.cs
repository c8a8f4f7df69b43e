using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Client;

/// <summary>
/// One attempt to reach a server, with blocking calls, within <see cref="CoordClientOptions.AttemptTimeout"/>. When the
/// time is over or the session ends, the token's callback closes the socket. That callback needs the thread pool, so
/// each blocking call has the time that is left as a limit of its own too.
/// </summary>
internal sealed class Attempt(CoordClientOptions options, CancellationToken stop) : IDisposable
{
    private const int PollMicroseconds = 50_000;

    private readonly TimeLimit _limit = new(options.AttemptTimeout, options.TimeProvider, stop);
    private readonly long _began = TimeProvider.System.GetTimestamp();
    private CancellationTokenRegistration _closing;

    public CancellationToken Token => _limit.Token;

    /// <summary>Whether the time is over. The error of an attempt then says nothing else.</summary>
    public bool IsOver => Left <= TimeSpan.Zero || _limit.IsOver;

    private TimeSpan Left => options.AttemptTimeout - TimeProvider.System.GetElapsedTime(_began);

    // Rounded up, so that the attempt is over when a call gives up. To a socket, 0 means no limit.
    private int LeftMs => (int)Math.Clamp(Left.TotalMilliseconds + 1, 1, int.MaxValue);

    /// <summary>Blocks until the task ends.</summary>
    public T Await<T>(Task<T> task) =>
        Task.WaitAny([task], LeftMs, Token) < 0 ? throw new TimeoutException() : task.GetAwaiter().GetResult();

    /// <summary>Opens a TCP connection. Read and write it through a <see cref="BlockingStream"/>.</summary>
    public Socket Connect(IPAddress address, int port)
    {
        // A blocking connect has no time limit.
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            Blocking = false,
        };
        try
        {
            try
            {
                socket.Connect(address, port);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.WouldBlock)
            {
                AwaitConnection(socket);
            }

            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Limits the blocking calls on the transport, in place of those on an earlier one.</summary>
    public Transport Limit(Transport transport)
    {
        _closing.Dispose();
        _closing = Token.UnsafeRegister(static open => ((Transport)open!).Dispose(), transport);
        transport.Limit(LeftMs);
        return transport;
    }

    /// <summary>Ends the limits. From here on the transport stays open.</summary>
    public void Dispose()
    {
        _closing.Dispose();
        _limit.Dispose();
    }

    private void AwaitConnection(Socket socket)
    {
        // Windows reports a failed connect as an error, other systems as room to write.
        while (!socket.Poll(PollMicroseconds, SelectMode.SelectWrite) && !socket.Poll(0, SelectMode.SelectError))
        {
            Token.ThrowIfCancellationRequested();
            if (IsOver)
            {
                throw new TimeoutException();
            }
        }

        int error = (int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        if (error != 0 || !socket.Connected)
        {
            throw new SocketException(error == 0 ? (int)SocketError.ConnectionRefused : error);
        }
    }
}
