using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A silo with the real <see cref="Ownership"/> and the real <see cref="RecordDisk"/>. In place of a replica, an owner
/// appends numbers to one file, and confirms pings.
/// </summary>
internal sealed class SimOwnerSilo(SimStoreWorld world, int number, string cluster, byte level) : IDisposable
{
    private const string Log = "/log";
    private const int EntryBytes = 200;

    private readonly Ownership _ownership = new(new OwnerNote($"m{number}", cluster, level));
    private StoredRecord? _record;
    private RecordDisk? _disk;
    private OwnerNote? _note;
    private List<long>? _entries;
    private long _wroteMs;

    public string Name => $"m{number}";

    public string Cluster => cluster;

    public byte Level => level;

    public OwnershipState State => _ownership.State;

    public bool IsAlive { get; private set; } = true;

    public bool IsStopping { get; set; }

    public long FrozenUntilMs { get; set; }

    public long CutOffUntilMs { get; set; }

    public long UnreachableUntilMs { get; set; }

    public bool IsFrozen => world.NowMs < FrozenUntilMs;

    /// <summary>The epoch in which it believes that it serves; 0 for none.</summary>
    public long ServedEpoch => IsAlive && _entries is not null ? Written.Epoch : 0;

    private HeadMark Written => _disk?.Written is { } last ? new(last.Epoch, last.Sequence) : default;

    private LogMemory Memory => ServedEpoch > 0 ? new(Written, ServedEpoch) : _ownership.Memory;

    public void Start() => Take(Ownership.First);

    public void Dispose()
    {
        IsAlive = false;
        _disk?.Dispose();
    }

    private void Take(OwnershipStep step) => After(step.AfterMs, () =>
    {
        Action action = IsStopping ? Dispose : step.Action switch
        {
            OwnershipAction.Read => Read,
            OwnershipAction.Probe => Probe,
            OwnershipAction.Ask => Ask,
            _ => Claim,
        };
        action();
    });

    private void After(long ms, Action action) => world.Scheduler.After(ms * 1000, () =>
    {
        try
        {
            (!IsAlive ? null : IsFrozen ? () => After(FrozenUntilMs - world.NowMs, action) : action)?.Invoke();
        }
        catch (Exception e) when (e is SimCrashException or DiskException && !IsAlive)
        {
            // It was killed in a call.
        }
        catch (DiskException e)
        {
            SimViolationException.Unless(
                world.Records.Head!.Mark.Epoch > Written.Epoch, "storage", $"{Name} has failed: {e.Message}");
            End(hasFailed: e.Error != DiskError.TakenOver);
        }
    });

    private void Read() => After(world.Latency(), () =>
    {
        bool isAnswered = world.Reaches(this) && !world.IsUnlucky();
        (StoredRecord? record, SeenHead? head) = (world.Records.Read(RecordDisk.HeadName), world.Records.Head);
        After(world.Latency(), () =>
        {
            _record = isAnswered ? record : _record;
            Take(isAnswered
                ? _ownership.Read(world.NowMs, head, world.IsYoungest(this, head?.Note))
                : _ownership.ReadFailed());
            SimViolationException.Unless(
                State != OwnershipState.RolledBack, "storage", $"{Name} sees the head go back to {head?.Mark}");
        });
    });

    private void Probe()
    {
        SeenHead head = _ownership.Head!;
        SimOwnerSilo owner = world.Silos.Single(silo => silo.Name == head.Note.Silo);
        if (!Hears(owner))
        {
            After(world.Random.Pick(1, Ownership.ProbeMs), () => Take(_ownership.Probed(null, null)));
            return;
        }

        long? quietMs = owner.ServedEpoch == head.Mark.Epoch ? world.NowMs - owner._wroteMs : null;
        LogMemory known = owner.Memory;
        After(1, () => Take(_ownership.Probed(quietMs, known)));
    }

    private void Ask()
    {
        LogMemory?[] answers = [.. world.Silos.Where(other => other != this && other.Cluster == cluster)
            .Select(other => !other.IsAlive ? LogMemory.None : Hears(other) ? other.Memory : null)];
        After(answers.Contains(null) ? Ownership.ProbeMs : 1, () => Take(_ownership.Asked(answers)));
    }

    private bool Hears(SimOwnerSilo other) =>
        other.IsAlive && !other.IsFrozen && world.NowMs >= Math.Max(UnreachableUntilMs, other.UnreachableUntilMs);

    private void Claim()
    {
        _note = _ownership.Claim;
        _disk = new RecordDisk(new SimStoreLink(world, this), _note.ToString())
        {
            BlockBytes = 2 << 10,
            MaxPatchBytes = 1 << 10,
            DeletesByItself = false,
            FirstPauseMs = 0,
            Faults = world.Bug.InWal(),
        };
        long[] acknowledged = [.. world.Acknowledged];
        if (!_disk.TryClaim(_record))
        {
            End(hasFailed: false);
            return;
        }

        world.Claimed(number, Written.Epoch);
        SimViolationException.Unless(_note.Level <= level, "level", $"{Name} runs level {_note.Level}");
        _wroteMs = world.NowMs;
        long loadedAtMs = world.NowMs + world.LoadMs();
        Own(() => world.NowMs >= loadedAtMs && Load(acknowledged));
    }

    // One step of an owner. Until it has loaded, it only writes its pulse.
    private void Own(Func<bool> tryLoad) => After(Math.Clamp(
        _wroteMs + Ownership.PulseMs - world.NowMs, 0, _entries is null ? 50 : world.Random.Between(20, 2500)), () =>
    {
        if (IsStopping)
        {
            _entries = null;
            _disk!.Touch((_note! with { IsReleased = true, Level = world.LevelOfAll(_note!.Level) }).ToString());
            Dispose();
            return;
        }

        HeadMark before = Written;
        if (_entries is null && !tryLoad() && world.NowMs - _wroteMs >= Ownership.PulseMs)
        {
            _disk!.Touch();
        }
        else if (_entries is not null)
        {
            Serve(_entries);
        }

        _wroteMs = Written == before ? _wroteMs : world.NowMs;
        Own(tryLoad);
    });

    private bool Load(long[] acknowledged)
    {
        IDiskFile file = _disk!.List("/").Count == 0 ? _disk.Create(Log) : _disk.Open(Log);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes);
        List<long> entries = [.. bytes.Chunk(EntryBytes).Select(static entry => BitConverter.ToInt64(entry))];
        SimViolationException.Unless(
            entries.Take(acknowledged.Length).SequenceEqual(acknowledged), "fence",
            $"{Name} has loaded {entries.Count} entries, which lack some of the {acknowledged.Length} acknowledged");
        _entries = entries;
        return true;
    }

    private void Serve(List<long> entries)
    {
        long ownerBefore = world.Records.Head!.Mark.Epoch;
        if (world.Random.OneIn(2))
        {
            _disk!.Touch();
            _disk.DeleteSome();
        }
        else
        {
            byte[] entry = new byte[EntryBytes];
            entries.Add(world.NextValue());
            BitConverter.TryWriteBytes(entry, entries[^1]);
            IDiskFile file = _disk!.Open(Log);
            file.Write(file.Length, entry);
            file.Sync();
            world.Acknowledge(number, entries);
        }

        SimViolationException.Unless(
            ownerBefore == Written.Epoch, "fence", $"{Name} has answered a request from after its deposition");
        world.Answered();
    }

    private void End(bool hasFailed)
    {
        (HeadMark written, bool hasServed) = (Written, _entries is not null);
        _disk!.Dispose();
        (_disk, _entries) = (null, null);
        world.Trace(TraceKind.Halted, number, written.Epoch);
        Take(_ownership.Ended(world.NowMs, written, hasServed, hasFailed));
    }
}
