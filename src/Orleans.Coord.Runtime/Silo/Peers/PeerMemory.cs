using System.Collections.Concurrent;
using Orleans.Coord.Replication;
using Orleans.Coord.Tcp;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// What this member remembers about the other members' data. Changes are on the disk within a second.
/// </summary>
internal sealed class PeerMemory : IPeerMemory, IPeerRegistry, IThreadPoolWorkItem, IDisposable
{
    private static readonly TimeSpan _saveEvery = TimeSpan.FromSeconds(1);

    private readonly ReplicaStorage _storage;
    private readonly PeerRegistry _registry;
    private readonly Term? _rolledBackTo;
    private readonly ConcurrentDictionary<ReplicaId, PeerJudgement> _judgements = [];

    // Not a Timer, which throws if a late report changes it after it is disposed.
    private readonly ITimer _saver;

    // A silo may have more members than the thread pool has threads, and grain calls must not wait for their syncs.
    private readonly StandbyThread _writer;

    // Reports that are not saved yet. Only one save runs at a time, because a disk that hangs would block them all.
    private int _unsaved;

    /// <summary>Reads what the disk has.</summary>
    /// <param name="storage">The member's data.</param>
    /// <param name="parks">Whether its thread ends while it is idle.</param>
    /// <exception cref="StorageException">It cannot be read.</exception>
    public PeerMemory(ReplicaStorage storage, bool parks = false)
    {
        _writer = new StandbyThread("coord peers", parks);
        _storage = storage;
        _registry = new PeerRegistry(storage.Path, storage.Disk);
        Tenure = DirectoryOwner.TenureOf(storage.Path, storage.Disk);
        _rolledBackTo = Rollback.Read(storage.Path, storage.Disk);
        _saver = TimeProvider.System.CreateTimer(
            _ => _writer.Post(this), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _writer.Start();
    }

    public IReadOnlyList<ReplicaId> RefusedBy => _registry.RefusedBy;

    Term? IPeerMemory.RolledBackTo => _rolledBackTo;

    /// <summary>Which holder of its id this member is.</summary>
    public ushort Tenure { get; }

    public int TenuresHeard => _registry.TenuresHeard;

    /// <summary>The incarnation that this member shows to the others.</summary>
    public ulong IncarnationOf(DataDirectory own) => Tenures.Mark(own.Incarnation, Tenure);

    public ushort HeardTenure(ReplicaId member) => _registry.HeardTenure(member);

    public void Hear(ReplicaId member, ulong incarnation) => _registry.Hear(member, incarnation);

    public void Follow(EnsembleConfig listed) => _registry.Follow(listed);

    public void NoteAnswer(ReplicaId member, bool isRefused) => _registry.NoteAnswer(member, isRefused);

    public void Committed(ReplicaId member, long index)
    {
        _registry.Committed(member, index);
        if (_registry.IsChanged)
        {
            SaveSoon();
        }
    }

    public void NoteNewest(LogIndex last)
    {
        try
        {
            Rollback.NoteNewest(_storage.Path, _storage.Disk, last);
        }
        catch (DiskException)
        {
            // The operator can still choose this copy by hand.
        }
    }

    /// <inheritdoc cref="PeerRegistry.Find"/>
    public PeerIdentity? Find(ReplicaId member) => _registry.Find(member);

    public bool Knows(ReplicaId member) => _registry.Knows(member);

    public PeerJudgement Judge(ReplicaId member, in PeerIdentity shown) =>
        _judgements[member] = _registry.Judge(member, shown);

    /// <summary>Whether a member was refused as an old copy when it last tried to link.</summary>
    public bool IsOldCopy(ReplicaId member) =>
        _judgements.GetValueOrDefault(member) is PeerJudgement.OldCopy or PeerJudgement.LostEntries;

    public void Dispose()
    {
        _saver.Dispose();
        _writer.Stop();
        Save();
    }

    void IThreadPoolWorkItem.Execute() => SaveReports();

    private void SaveSoon()
    {
        if (Interlocked.Increment(ref _unsaved) == 1)
        {
            _saver.Change(_saveEvery, Timeout.InfiniteTimeSpan);
        }
    }

    private void SaveReports()
    {
        int reports = Volatile.Read(ref _unsaved);
        Save();
        if (Interlocked.Add(ref _unsaved, -reports) > 0)
        {
            _saver.Change(_saveEvery, Timeout.InfiniteTimeSpan);
        }
    }

    private void Save()
    {
        try
        {
            _registry.Save();
        }
        catch (StorageException)
        {
            // The log uses the same disk and will report the failure. The next report writes it again.
        }
    }
}

/// <summary>How a member's data began.</summary>
/// <param name="Founders">The first voters; empty for a member that joined later.</param>
/// <param name="IsFirstRun">Whether the data were empty at this start.</param>
/// <param name="FirstTree">See <see cref="Wal.FirstTree.Read"/>.</param>
internal sealed record Beginning(IReadOnlyList<ReplicaId> Founders, bool IsFirstRun, ulong FirstTree);
