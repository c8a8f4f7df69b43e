using System.Collections.Concurrent;
using System.Net;
using Orleans.Coord.Replication;
using Orleans.Coord.Tcp;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Silo;

/// <summary>
/// What this member remembers about the other members' data and addresses. Changes are on the disk within a second, or
/// in a database within ten.
/// </summary>
internal sealed class PeerMemory : IPeerMemory, IPeerRegistry, IThreadPoolWorkItem, IDisposable
{
    private readonly TimeSpan _saveEvery;
    private readonly ReplicaStorage _storage;
    private readonly PeerRegistry _registry;
    private readonly Term? _rolledBackTo;
    private readonly ConcurrentDictionary<ReplicaId, PeerJudgement> _judgements = [];
    private readonly Lock _savingAddresses = new();

    // Not a Timer, which throws if a late report changes it after it is disposed.
    private readonly ITimer _saver;

    // A silo may have more members than the thread pool has threads, and grain calls must not wait for their syncs.
    private readonly StandbyThread _writer;

    // Reports that are not saved yet. Only one save runs at a time, because a disk that hangs would block them all.
    private int _unsaved;

    private string? _source;
    private volatile IReadOnlyDictionary<ReplicaId, IPEndPoint> _addresses = new Dictionary<ReplicaId, IPEndPoint>();
    private IReadOnlyDictionary<ReplicaId, IPEndPoint>? _savedAddresses;

    /// <summary>Reads what the disk has.</summary>
    /// <param name="storage">The member's data.</param>
    /// <param name="parks">Whether its thread ends while it is idle.</param>
    /// <exception cref="StorageException">It cannot be read.</exception>
    public PeerMemory(ReplicaStorage storage, bool parks = false)
    {
        _writer = new StandbyThread("coord peers", parks);
        _saveEvery = TimeSpan.FromSeconds(storage.Disk is RecordDisk ? 10 : 1);
        _storage = storage;
        _registry = new PeerRegistry(storage.Path, storage.Disk);
        Tenure = DirectoryOwner.TenureOf(storage.Path, storage.Disk);
        _rolledBackTo = Rollback.Read(storage.Path, storage.Disk);
        _saver = TimeProvider.System.CreateTimer(
            _ => _writer.Post(this), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _writer.Start();
    }

    public IReadOnlyList<ReplicaId> RefusedBy => _registry.RefusedBy;

    /// <summary>Where the members listen, including this one. Empty without <see cref="KeepAddresses"/>.</summary>
    public IReadOnlyDictionary<ReplicaId, IPEndPoint> Addresses => _addresses;

    Term? IPeerMemory.RolledBackTo => _rolledBackTo;

    /// <summary>Which holder of its id this member is.</summary>
    public ushort Tenure { get; }

    public int TenuresHeard => _registry.TenuresHeard;

    /// <summary>The incarnation that this member shows to the others.</summary>
    public ulong IncarnationOf(DataDirectory own) => Tenures.Mark(own.Incarnation, Tenure);

    public ushort HeardTenure(ReplicaId member) => _registry.HeardTenure(member);

    public void Hear(ReplicaId member, ulong incarnation) => _registry.Hear(member, incarnation);

    public void Follow(EnsembleConfig listed) => _registry.Follow(listed);

    /// <summary>Reads <see cref="Addresses"/> from the disk, and saves them from now on.</summary>
    /// <param name="source">See <see cref="LinkAddresses.Read"/>.</param>
    public void KeepAddresses(string source)
    {
        _savedAddresses = _addresses = LinkAddresses.Read(_storage.Path, _storage.Disk, source);
        _source = source;
    }

    /// <summary>Replaces <see cref="Addresses"/>, if they are kept.</summary>
    public void NoteAddresses(IReadOnlyDictionary<ReplicaId, IPEndPoint> addresses)
    {
        if (_source is not null && !addresses.ToHashSet().SetEquals(_addresses))
        {
            _addresses = addresses;
            SaveSoon();
        }
    }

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
            lock (_savingAddresses)
            {
                if (_source is not null && _addresses is var addresses && addresses != _savedAddresses)
                {
                    LinkAddresses.Write(_storage.Path, _storage.Disk, _source, addresses);
                    _savedAddresses = addresses;
                }
            }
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
internal sealed record Beginning(IReadOnlyList<ReplicaId> Founders, bool IsFirstRun, ulong FirstTree)
{
    /// <summary>The first voters in the form that grains compare.</summary>
    public static string TextOf(IEnumerable<ReplicaId> founders) =>
        string.Join(',', founders.Select(static one => one.Value).Order());
}
