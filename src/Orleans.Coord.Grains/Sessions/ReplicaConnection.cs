using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// A <see cref="LocalConnection"/> in an Orleans silo. A grain may use it, its caller can wait for room, and it ends
/// with its replica.
/// </summary>
internal sealed class ReplicaConnection : LocalConnection
{
    private readonly Lock _lock = new();
    private readonly GrainRefusals _refusals;
    private readonly CancellationToken _failed;
    private TaskCompletionSource? _room;
    private CancellationTokenRegistration _onFailure;
    private CancellationTokenRegistration _onClientClose;

    /// <param name="replica">The replica.</param>
    /// <param name="budgets">Its budgets.</param>
    /// <param name="output">Takes the replies and events.</param>
    /// <param name="refusals">Learns what a limit has refused.</param>
    public ReplicaConnection(LocalReplica replica, ClientBudgets budgets, IOutputSink output, GrainRefusals refusals)
        : base(replica.Frontend, budgets, output) =>
        (_refusals, _failed, Output) = (refusals, replica.Failed, new() { LargeBuffers = replica.LargeBuffers });

    protected override bool WaitsForRoom => Volatile.Read(ref _room) is not null;

    public override void Connect(ConnectRequest request)
    {
        // A replica that has failed closes nothing, so its callers would wait for ever.
        _onFailure = _failed.UnsafeRegister(static own => ((ReplicaConnection)own!).Abort(), this);
        base.Connect(request);
    }

    /// <summary>Ends when the caller's connection to this silo does. Call it before <see cref="Connect"/>.</summary>
    public void EndWith(CancellationToken closed)
    {
        SeesClientClose = true;
        _onClientClose = closed.UnsafeRegister(
            static own =>
            {
                var connection = (ReplicaConnection)own!;
                connection.IsClosedByClient = true;
                connection.Abort();
            },
            this);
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

    public override void Close(string reason, ClosingKind kind)
    {
        if (kind == ClosingKind.Limit)
        {
            _refusals.Add(reason);
        }
        else if (kind == ClosingKind.Fault)
        {
            _refusals.LogFault(reason);
        }

        Close(reason);
    }

    public override void Refused(string reason) => _refusals.Log(reason);

    public override void Readable()
    {
        lock (_lock)
        {
            _room?.SetResult();
            _room = null;
        }
    }

    public override void Evict(string reason)
    {
        _refusals.AddEvicted(reason);
        base.Evict(reason);
    }

    protected override void Run(Action post) => OffGrain.Run(post);

    protected override void End()
    {
        _onFailure.Unregister();
        _onClientClose.Unregister();
        base.End();
    }
}
