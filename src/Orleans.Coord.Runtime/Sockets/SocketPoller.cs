using System.Collections.Concurrent;
using System.Net.Sockets;

namespace Orleans.Coord.Runtime.Sockets;

/// <summary>Hears about the rounds of a <see cref="SocketPoller"/>, on the thread that runs each round.</summary>
internal interface IRoundObserver
{
    /// <summary>This thread is about to read the sockets that are ready.</summary>
    void BeginRound();

    /// <summary>It has read them. One thread at a time may block here, because another one still polls.</summary>
    /// <param name="isFull">Whether more sockets may be ready than the round could take.</param>
    void EndRound(bool isFull);
}

/// <summary>
/// Polls the sockets of one replica's clients and links. It differs from .NET's own polling in two ways. It tells when
/// all ready sockets are read, so their requests can share a turn. And each of its threads serves all sockets, so one
/// of them may wait for the disk.
/// </summary>
internal sealed class SocketPoller(IRoundObserver observer) : IDisposable
{
    // The most sockets in one round.
    private const int RoundSockets = 128;

    // At least two, because one of them may wait for the disk.
    private static readonly int _threads = Math.Clamp(Environment.ProcessorCount / 2, 2, 8);

    private readonly Lock _gate = new();

    // By descriptor. If a new socket gets a late event of an old one, it only tries to read in vain.
    private readonly ConcurrentDictionary<int, PolledStream> _streams = new();
    private Epoll? _epoll;
    private int _running;
    private volatile bool _isDisposed;

    /// <summary>
    /// Makes the stream of an accepted socket. The stream owns the socket. Closing only the socket does not end a read
    /// or a write that waits. Where epoll is not available, .NET polls the socket.
    /// </summary>
    public NetworkStream Open(Socket socket)
    {
        lock (_gate)
        {
            // The stream may miss its first event. That is harmless, because it tries the socket before it waits.
            int key = (int)socket.SafeHandle.DangerousGetHandle();
            return !_isDisposed && Start() is { } epoll && epoll.TryAdd(socket.SafeHandle, key)
                ? _streams[key] = new PolledStream(socket, this, key)
                : new NetworkStream(socket, ownsSocket: true);
        }
    }

    /// <summary>A stream was disposed.</summary>
    public void Forget(int key, PolledStream stream) => _streams.TryRemove(KeyValuePair.Create(key, stream));

    /// <summary>Closes all streams. Each thread ends after its round.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _epoll?.EndWaits();
        }

        foreach ((_, PolledStream stream) in _streams)
        {
            stream.Dispose();
        }
    }

    // Returns null unless all threads run. The next socket tries again.
    private Epoll? Start()
    {
        Epoll? epoll = _epoll ??= Epoll.TryCreate();
        try
        {
            for (; epoll is not null && _running < _threads; _running++)
            {
                new Thread(() => Poll(epoll)) { IsBackground = true, Name = "coord sockets" }.UnsafeStart();
            }
        }
        catch (OutOfMemoryException)
        {
            // This is how .NET reports that the system allows no more threads.
            return null;
        }

        return epoll;
    }

    private void Poll(Epoll epoll)
    {
        int[] buffer = Epoll.NewBuffer(RoundSockets);
        while (!_isDisposed)
        {
            RunRound(buffer, epoll.Wait(buffer));
        }

        lock (_gate)
        {
            if (--_running == 0)
            {
                epoll.Dispose();
                _epoll = null;
            }
        }
    }

    private void RunRound(int[] buffer, int count)
    {
        observer.BeginRound();
        for (int number = 0; number < count; number++)
        {
            (int key, SocketEvents events) = Epoll.Read(buffer, number);
            if (_streams.TryGetValue(key, out PolledStream? stream))
            {
                stream.Signal(events);
            }
        }

        observer.EndRound(isFull: count == RoundSockets);
    }
}
