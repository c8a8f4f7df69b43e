using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>The shipped replica over the shipped log, on the disk that an owner has claimed.</summary>
internal sealed class SimOwnerReplica : ILogStoreObserver, IDisposable
{
    private const int TickMs = 100;

    private readonly SimStoreWorld _world;
    private readonly SimOwnerSilo _silo;
    private readonly DataDirectory _directory;
    private readonly Queue<Action<Replica>> _inbox = [];
    private readonly List<SimHolder.Connection> _connections = [];
    private long _tickedMs;
    private bool _isTurnDue;

    /// <summary>Loads it. The rest of the world runs meanwhile.</summary>
    /// <param name="world">The world.</param>
    /// <param name="silo">The owner.</param>
    /// <param name="disk">Claimed.</param>
    /// <param name="loaded">Gets the log before the replica does.</param>
    public SimOwnerReplica(SimStoreWorld world, SimOwnerSilo silo, RecordDisk disk, Action<OwnedLog> loaded)
    {
        (_world, _silo) = (world, silo);
        var wal = new WalOptions
        {
            SegmentBytes = 16 << 10,
            QuickSegmentBytes = 16 << 10,
            ReserveBytes = 0,
            OwnThreads = false,
            DrawIncarnation = () => world.Random.Next() | 1,
            Faults = world.Bug.InWal(),
        };
        _directory = DataDirectory.Open("/coord", OwnedLog.Adapt(wal), disk);
        var log = new OwnedLog(_directory, disk);
        loaded(log);
        var options = new ReplicaOptions
        {
            Raft = new() { ConfirmReadsByWrite = true },
            TickMs = TickMs,
            PasswordSecret = BitConverter.GetBytes(world.Random.Next()),
            SnapshotLogBytes = 16 << 10,
            Gaps = world.Bug == PlantedBug.IgnoreGaps ? [] : log.Gaps,
            Faults = world.Bug.InReplica(),
        };
        var random = new SplitMix64(world.Random.Next());
        Replica = Replica.Open(
            options, _directory.Log, _directory.Snapshots, null, random, silo.OwnersTime, () => log.Tree, log.End);
        _directory.Start(this);
        _tickedMs = world.NowMs;
        Tick();
    }

    public Replica Replica { get; }

    public bool IsOver { get; private set; }

    /// <summary>Why its log has failed; null while it works.</summary>
    public StorageException? Failure { get; private set; }

    /// <summary>Whether it has had a turn since the log last had nothing to write.</summary>
    public bool MayHaveWork { get; private set; }

    public void Connect(SimHolder.Connection connection, Jute.ConnectRequest request)
    {
        _connections.Add(connection);
        Post(replica => replica.Connect(connection, request));
    }

    public void Post(Action<Replica> letter)
    {
        _inbox.Enqueue(letter);
        if (!_isTurnDue)
        {
            _isTurnDue = true;
            _world.Scheduler.After(_world.Random.Below(500), Turn);
        }
    }

    /// <summary>Does one step of the log's writer, which may wait for the store.</summary>
    public void Write()
    {
        MayHaveWork = false;
        MayHaveWork |= _directory.RunOnce();
    }

    public void Dispose()
    {
        IsOver = true;
        _connections.ForEach(static connection => connection.Close("the owner has ended"));
    }

    void ILogStoreObserver.Persisted(long token) => Post(replica => replica.Persisted(token));

    void ILogStoreObserver.SnapshotPersisted(SnapshotMetadata metadata) =>
        Post(replica => replica.SnapshotPersisted(metadata));

    void ILogStoreObserver.SnapshotAborted(SnapshotMetadata metadata) =>
        Post(replica => replica.SnapshotAborted(metadata));

    void ILogStoreObserver.Failed(StorageException error) => Failure = error;

    void ILogStoreObserver.DiskLow(bool low) => Post(replica => replica.DiskLow(low));

    private void Tick()
    {
        if (!IsOver)
        {
            Post(static _ => { });
            _world.Scheduler.After(TickMs * 1000, Tick);
        }
    }

    private void Turn()
    {
        if (IsOver)
        {
            return;
        }

        if (_silo.IsFrozen)
        {
            _world.Scheduler.At(_silo.FrozenUntilMs * 1000, Turn);
            return;
        }

        Replica.BeginTurn(_silo.OwnersTime);
        while (_inbox.TryDequeue(out Action<Replica>? letter))
        {
            letter(Replica);
        }

        if (_world.NowMs - _tickedMs >= TickMs / 2)
        {
            _tickedMs = _world.NowMs;
            Replica.Tick();
        }

        // Only now, because a turn that reads from the store lets the world run, and no second turn may begin in it.
        Replica.EndTurn();
        (_isTurnDue, MayHaveWork) = (false, true);
        _connections.ForEach(static connection => connection.Flush());
        _connections.RemoveAll(static connection => connection.IsClosed);
        if (Replica.WantsTurn || _inbox.Count > 0)
        {
            Post(static _ => { });
        }
    }
}
