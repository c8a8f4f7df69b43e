using System.Buffers.Binary;
using System.Net;
using System.Threading.Channels;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Server.Silo;

/// <summary>A session in ZooKeeper's protocol on the port for members. Its client is a super user.</summary>
/// <param name="replica">The replica's mailbox.</param>
/// <param name="remote">The client's address.</param>
/// <param name="maxFrameBytes">A request of this size ends the connection.</param>
internal sealed class KeyHolderConnection(ICoordFrontend replica, IPEndPoint remote, int maxFrameBytes)
    : IClientConnection, ITurnOutput
{
    // The connection is not read while this many bytes of requests wait, and not served while as many are unsent.
    private const int WindowBytes = 1 << 20;
    private const int KeptBufferBytes = 4 << 10;

    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(10);

    private readonly Channel<byte[]> _unsent = Channel.CreateUnbounded<byte[]>(new() { SingleReader = true });

    // Wakes the reader when requests have been executed.
    private readonly Channel<bool> _released =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private long _waitingBytes;
    private long _unsentBytes;
    private bool _flushAsked;
    private bool _closes;

    public IPEndPoint RemoteEndPoint { get; } =
        remote.Address.IsIPv4MappedToIPv6 ? new(remote.Address.MapToIPv4(), remote.Port) : remote;

    public IReadOnlyList<(string Scheme, string Id)> TransportIdentities { get; } =
        [("super", ""), ("ensemble", "key")];

    public JuteWriter Output { get; } = new();

    public bool IsOutputFull => Volatile.Read(ref _unsentBytes) > WindowBytes;

    public object? Attachment { get; set; }

    /// <summary>Serves the connection until either side ends it.</summary>
    public async Task ServeAsync(Stream stream, CancellationToken stopping)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Task[] directions = [ReadAsync(stream, over.Token), WriteAsync(stream, over.Token)];
        await Task.WhenAny(directions);
        await over.CancelAsync();
        // Whatever has ended it, the client sees its connection close, and opens another one.
        await Task.WhenAll(directions).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        replica.Disconnected(this);
    }

    public void FlushAfterTurn()
    {
        if (!_flushAsked)
        {
            _flushAsked = true;
            replica.FlushLater(this);
        }
    }

    public void Close(string reason)
    {
        _closes = true;
        FlushAfterTurn();
    }

    public void EndTurn()
    {
        _flushAsked = false;
        if (Output.Length > 0)
        {
            Interlocked.Add(ref _unsentBytes, Output.Length);
            _unsent.Writer.TryWrite(Output.Written.ToArray());
            Output.Clear(KeptBufferBytes);
        }

        if (_closes)
        {
            _unsent.Writer.TryComplete();
        }
    }

    // The writing loop has the output already.
    public void Flush()
    {
    }

    private async Task ReadAsync(Stream stream, CancellationToken over)
    {
        byte[] first = await ReadFrameAsync(stream, over).WaitAsync(_connectTimeout, over);
        if (ConnectRequest.TryRead(first.AsSpan(sizeof(int))) is not { } request)
        {
            return;
        }

        replica.Connect(this, request);
        while (true)
        {
            byte[] frame = await ReadFrameAsync(stream, over);
            Interlocked.Add(ref _waitingBytes, frame.Length);
            replica.Receive(this, new Frame(this, frame));
            while (Volatile.Read(ref _waitingBytes) > WindowBytes)
            {
                await _released.Reader.ReadAsync(over);
            }
        }
    }

    // Returns the frame after its length of four bytes.
    private async Task<byte[]> ReadFrameAsync(Stream stream, CancellationToken over)
    {
        byte[] frame = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(frame, over);
        int length = BinaryPrimitives.ReadInt32BigEndian(frame);
        if (length <= 0 || length >= maxFrameBytes)
        {
            throw new InvalidDataException($"A request cannot have {length} bytes.");
        }

        Array.Resize(ref frame, sizeof(int) + length);
        await stream.ReadExactlyAsync(frame.AsMemory(sizeof(int)), over);
        return frame;
    }

    private async Task WriteAsync(Stream stream, CancellationToken over)
    {
        await foreach (byte[] bytes in _unsent.Reader.ReadAllAsync(over))
        {
            await stream.WriteAsync(bytes, over);
            if (Interlocked.Add(ref _unsentBytes, -bytes.Length) + bytes.Length > WindowBytes)
            {
                replica.Drained(this);
            }
        }
    }

    private sealed class Frame(KeyHolderConnection connection, byte[] bytes) : ClientFrames
    {
        public override ReadOnlyMemory<byte> Bytes => bytes;

        public override void Release()
        {
            Interlocked.Add(ref connection._waitingBytes, -bytes.Length);
            connection._released.Writer.TryWrite(true);
        }
    }
}
