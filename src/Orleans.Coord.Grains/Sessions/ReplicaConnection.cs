using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// A client's connection to the silo's replica, without a socket. Frames go in as the client sent them. What the
/// replica's turns write goes to an <see cref="IOutputSink"/>.
/// </summary>
/// <param name="replica">The replica.</param>
/// <param name="budgets">Its budgets, with which the connection has an account as a socket has.</param>
/// <param name="output">Takes the replies and events.</param>
/// <param name="refusals">Learns what a limit has refused.</param>
internal sealed class ReplicaConnection(
    LocalReplica replica, ClientBudgets budgets, IOutputSink output, GrainRefusals refusals)
    : IClientConnection, ITurnOutput, IAccountOwner
{
    private const int KeptBufferBytes = 1 << 10;

    // Grain calls take longer than a socket's round trip, and a client confirms its output only now and then.
    private static readonly ConnectionWindow _window = new(
        RequestBytes: 4 << 20, Requests: int.MaxValue, ReplyBytes: 4 << 20, FreeBytes: SessionOutput.ConfirmBytes);

    private readonly Lock _lock = new();
    private readonly JuteWriter _turn = new() { LargeBuffers = replica.LargeBuffers };
    private TaskCompletionSource? _room;
    private CancellationTokenRegistration _onFailure;
    private long _unreadBytes;
    private bool _flushAsked;
    private bool _closed;

    /// <summary>
    /// Callers through Orleans have no address that can be trusted, so no entry of scheme <c>ip</c> matches them.
    /// </summary>
    public IPEndPoint RemoteEndPoint { get; } = new(IPAddress.None, 0);

    /// <summary>The Orleans client. The silo's own sessions keep the default.</summary>
    public object Origin { get; set; } = IPAddress.None;

    /// <inheritdoc cref="IClientConnection.IsOfSilo"/>
    public bool IsOfSilo { get; set; }

    bool IClientConnection.IsOfSilo => IsOfSilo;

    public JuteWriter Output => _turn;

    public bool IsOutputFull => Account.IsOutputFull;

    public object? Attachment { get; set; }

    /// <summary>Whether the replica accepts no more requests.</summary>
    public bool IsClosed => Volatile.Read(ref _closed);

    /// <summary>Whether the budget for requests is used up, and this connection has more than its window.</summary>
    public bool IsOverBudget =>
        budgets.Requests.Bytes >= budgets.Requests.Limit && Account.CountedRequestBytes > _window.RequestBytes;

    // Opened at its first use, so that a grain that never becomes active leaves none behind.
    private ClientAccount Account
    {
        get
        {
            lock (_lock)
            {
                return field ??= budgets.Open(this, _window);
            }
        }
    }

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

    /// <summary>Posts whole frames.</summary>
    /// <param name="frames">The frames.</param>
    /// <param name="count">How many they are.</param>
    /// <param name="extraBytes">What the caller keeps besides them until they are answered.</param>
    public void Post(ReadOnlyMemory<byte> frames, int count = 1, int extraBytes = 0)
    {
        var batch = new Batch(Account, frames, frames.Length + extraBytes, count);
        Account.AddRequests(frames.Length + extraBytes, count);
        OffGrain.Run(() => replica.Frontend.Receive(this, batch));
    }

    /// <summary>Completes when the client may send more.</summary>
    public Task WaitForRoomAsync()
    {
        lock (_lock)
        {
            return _room?.Task ?? (Account.MayRead() ? Task.CompletedTask
                : (_room = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task);
        }
    }

    /// <summary>The sink's <see cref="IOutputSink.UnreadBytes"/> have changed.</summary>
    public void CountOutput()
    {
        bool isDrained = false;
        lock (_lock)
        {
            if (output.UnreadBytes is var bytes && bytes != _unreadBytes)
            {
                Account.Moved(Math.Max(0, _unreadBytes - bytes));
                Account.IsSendBlocked = bytes >= SessionOutput.ConfirmBytes;
                (isDrained, _unreadBytes) = (Account.HoldReplies(bytes), bytes);
            }
        }

        if (isDrained)
        {
            Drained();
        }
    }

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
        Account.Close();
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
        if (_turn.Length > 0)
        {
            output.Add(_turn.Written);
            _turn.Clear(KeptBufferBytes);
            CountOutput();
            if (Volatile.Read(ref _room) is not null && !IsOutputFull)
            {
                // The client hears answers, so it trusts its session. But it cannot send a ping until there is room.
                Drained();
            }
        }

        if (IsClosed)
        {
            _onFailure.Unregister();
            output.End();
            Account.Close();
        }
    }

    // The sink has the output already; there is no socket to write to.
    public void Flush()
    {
    }

    void IAccountOwner.Readable()
    {
        lock (_lock)
        {
            _room?.SetResult();
            _room = null;
        }
    }

    void IAccountOwner.Evict(string reason)
    {
        refusals.AddEvicted(reason);
        Abort();
        output.Drop();
    }

    // Tells the replica that the output is not full. That keeps the session alive.
    private void Drained() => OffGrain.Run(() => replica.Frontend.Drained(this));

    private sealed class Batch(ClientAccount account, ReadOnlyMemory<byte> frames, int bytes, int count) : ClientFrames
    {
        public override ReadOnlyMemory<byte> Bytes => frames;

        public override void Release() => account.RemoveRequests(bytes, count);
    }
}
