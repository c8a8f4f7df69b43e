using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// A client's connection to the silo's replica, without a socket. Frames go in as the client sent them. What the
/// replica's turns write goes to an <see cref="IOutputSink"/>.
/// </summary>
/// <param name="replica">The replica.</param>
/// <param name="output">Takes the replies and events.</param>
/// <param name="refusals">Learns what a limit has refused.</param>
/// <param name="unanswered">Counts the requests that wait; null if the caller does that itself.</param>
internal sealed class ReplicaConnection(
    LocalReplica replica, IOutputSink output, GrainRefusals refusals,
    SharedMemory<ReplicaConnection>? unanswered = null)
    : IClientConnection, ITurnOutput
{
    private const int KeptBufferBytes = 1 << 10;
    private const int MaxOutstandingBytes = 4 << 20;

    // What the replica needs for a request that waits, besides its frame.
    private const int RequestBytes = 128;

    private readonly Lock _lock = new();
    private readonly JuteWriter _turn = new() { LargeBuffers = replica.LargeBuffers };
    private TaskCompletionSource? _room;
    private CancellationTokenRegistration _onFailure;
    private long _outstanding;
    private long _counted;
    private bool _flushAsked;
    private bool _closed;

    /// <summary>
    /// Callers through Orleans have no address that can be trusted, so no entry of scheme <c>ip</c> matches them.
    /// </summary>
    public IPEndPoint RemoteEndPoint { get; } = new(IPAddress.None, 0);

    /// <summary>The Orleans client. The silo's own sessions keep the default.</summary>
    public object Origin { get; set; } = IPAddress.None;

    public JuteWriter Output => _turn;

    public bool IsOutputFull => output.IsFull;

    public object? Attachment { get; set; }

    /// <summary>Whether the replica accepts no more requests.</summary>
    public bool IsClosed => Volatile.Read(ref _closed);

    /// <summary>Asks for a session.</summary>
    public void Connect(ConnectRequest request)
    {
        // A replica that has failed closes nothing, so its callers would wait for ever.
        _onFailure = replica.Failed.UnsafeRegister(static own => ((ReplicaConnection)own!).Abort(), this);
        if (!IsClosed)
        {
            OffGrain.Run(() => replica.Frontend.Connect(this, request));
        }
    }

    /// <summary>Posts whole frames. Completes when there is room for more.</summary>
    /// <param name="frames">The frames.</param>
    /// <param name="count">How many they are.</param>
    public Task PostAsync(ReadOnlyMemory<byte> frames, int count = 1)
    {
        long bytes = frames.Length + ((long)count * RequestBytes);
        lock (_lock)
        {
            Count(bytes);
        }

        OffGrain.Run(() => replica.Frontend.Receive(this, new Batch(this, frames, bytes)));
        lock (_lock)
        {
            if (_outstanding <= MaxOutstandingBytes || IsClosed)
            {
                return Task.CompletedTask;
            }

            _room ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _room.Task;
        }
    }

    /// <summary>Tells the replica that the output is not full. That keeps the session alive.</summary>
    public void Drained() => OffGrain.Run(() => replica.Frontend.Drained(this));

    /// <summary>Tells the replica that the client is gone.</summary>
    public void Disconnect()
    {
        _onFailure.Unregister();
        OffGrain.Run(() => replica.Frontend.Disconnected(this));
    }

    /// <summary>Ends the connection at once.</summary>
    public void Abort()
    {
        Volatile.Write(ref _closed, true);
        Disconnect();
        output.End();
        Release(0);
    }

    public void FlushAfterTurn()
    {
        if (!_flushAsked)
        {
            _flushAsked = true;
            replica.Frontend.FlushLater(this);
        }
    }

    public void Close(string reason)
    {
        Volatile.Write(ref _closed, true);
        FlushAfterTurn();
    }

    public void Close(string reason, ClosingKind kind)
    {
        if (kind == ClosingKind.Limit)
        {
            refusals.Add(reason);
        }
        else if (kind == ClosingKind.Fault)
        {
            refusals.LogFault(reason);
        }

        Close(reason);
    }

    public void Refused(string reason) => refusals.Log(reason);

    public void EndTurn()
    {
        _flushAsked = false;
        bool hasOutput = _turn.Length > 0;
        bool kept = !hasOutput || output.TryTake(_turn);
        _turn.Clear(KeptBufferBytes);
        if (hasOutput && Volatile.Read(ref _room) is not null && !output.IsFull)
        {
            // The client hears answers, so it trusts its session. But it cannot send a ping until there is room.
            Drained();
        }

        if (!kept)
        {
            if (!IsClosed)
            {
                refusals.Add("its session has too much unread output (MaxGrainOutputBytes)");
            }

            Abort();
        }

        if (IsClosed)
        {
            _onFailure.Unregister();
            output.End();
            Release(0);
        }
    }

    // The sink has the output already; there is no socket to write to.
    public void Flush()
    {
    }

    private void Release(long bytes)
    {
        lock (_lock)
        {
            Count(-bytes);
            if (_outstanding <= MaxOutstandingBytes / 2 || IsClosed)
            {
                _room?.TrySetResult();
                _room = null;
            }
        }
    }

    // The replica drops a closed connection's requests in its next turn. So they must not close another one.
    private void Count(long bytes)
    {
        _outstanding += bytes;
        long counted = IsClosed ? 0 : _outstanding;
        unanswered?.Change(this, _counted, counted);
        _counted = counted;
    }

    private sealed class Batch(ReplicaConnection connection, ReadOnlyMemory<byte> frames, long bytes) : ClientFrames
    {
        public override ReadOnlyMemory<byte> Bytes => frames;

        public override void Release() => connection.Release(bytes);
    }
}
