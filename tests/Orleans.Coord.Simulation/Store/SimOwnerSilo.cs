using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A silo with the real <see cref="Ownership"/> and <see cref="OwnerClock"/>. As the owner, it runs the real replica on
/// the real <see cref="RecordDisk"/>.
/// </summary>
internal sealed class SimOwnerSilo(SimStoreWorld world, int number, string cluster, byte level) : IDisposable
{
    private readonly long _wallAheadMs = world.WallAheadMs();
    private readonly OwnerClock _clock = new();
    private readonly Ownership _ownership = new(new OwnerNote($"m{number}", cluster, level), world.LongestSessionMs)
    {
        IsOwnerFar = world.AreSilosFar,
    };

    private StoredRecord? _record;
    private RecordDisk? _disk;
    private OwnerNote? _note;
    private SimOwnerReplica? _replica;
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
    public long ServedEpoch => Serving is null ? 0 : Written.Epoch;

    /// <summary>Its replica, once that serves clients.</summary>
    public SimOwnerReplica? Serving => IsAlive && _replica is { Replica.CanServe: true } ? _replica : null;

    /// <summary>The time of its replica's turns.</summary>
    public TurnTime OwnersTime => _clock.Correct(Now);

    private TurnTime Now => new(SimStoreWorld.StartWallMs + world.NowMs + _wallAheadMs, world.NowMs + number);

    private HeadMark Written => _disk?.Written is { } last ? new(last.Epoch, last.Sequence) : default;

    private LogMemory Memory => ServedEpoch > 0 ? new(Written, ServedEpoch, Zxid) : _ownership.Memory;

    private long Zxid => _replica?.Replica.Machine.LastApplied ?? 0;

    public void Start() => Take(Ownership.First);

    public void Dispose()
    {
        IsAlive = false;
        _replica?.Dispose();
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
        catch (Exception e) when (e is SimCrashException or DiskException or StorageException && !IsAlive)
        {
            // It was killed in a call.
        }
        catch (Exception e) when (e is DiskException or StorageException)
        {
            SimViolationException.Unless(
                world.HasStoreGoneBack || world.Records.Head!.Mark.Epoch > Written.Epoch, "storage",
                $"{Name} has failed: {e.Message}");
            End(hasFailed: !_disk!.IsLost, e.Message);
        }
    });

    private void Read() => After(world.Latency(), () =>
    {
        bool isAnswered = world.Reaches(this) && !world.IsUnlucky();
        (StoredRecord? record, SeenHead? head) = (world.Records.ReadHead(), world.Records.Head);
        After(world.Latency(), () =>
        {
            _record = isAnswered ? record : _record;
            Take(isAnswered
                ? _ownership.Read(world.NowMs, head, world.IsYoungest(this, head?.Note))
                : _ownership.ReadFailed());
            SimViolationException.Unless(
                State != OwnershipState.RolledBack || world.HasStoreGoneBack, "storage",
                $"{Name} sees the head go back to {head?.Mark}");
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
        if (quietMs is not null)
        {
            _clock.Follow(owner._clock.KnownMs(owner.Now)!.Value, Now);
        }

        After(1, () => Take(_ownership.Probed(quietMs, known)));
    }

    private void Ask()
    {
        LogMemory?[] answers = [.. world.Silos.Where(other => other != this && other.Cluster == cluster)
            .Select(other => IsKnownGone(other) ? LogMemory.None : Hears(other) ? other.Memory : null)];
        _clock.Heard(
            [.. world.Silos.Where(other => other != this && other.Cluster == cluster && Hears(other))
                .Select(static other => (other.Now.WallMs, other._clock.KnownMs(other.Now)))],
            Now);
        After(answers.Contains(null) ? Ownership.ProbeMs : 1, () => Take(_ownership.Asked(answers)));
    }

    // No port refuses a connection through the store, so a dead owner is only silent to those that followed it.
    private bool IsKnownGone(SimOwnerSilo other) => !other.IsAlive
        && !(_ownership is { IsOwnerFar: true, Memory.ServedEpoch: > 0 } && _ownership.Head?.Note.Silo == other.Name);

    private bool Hears(SimOwnerSilo other) =>
        other.IsAlive && !other.IsFrozen && world.NowMs >= Math.Max(UnreachableUntilMs, other.UnreachableUntilMs)
        && !((_ownership.IsOwnerFar || other._ownership.IsOwnerFar) && world.AreTunnelsBroken);

    private void Claim()
    {
        _note = _ownership.Claim;
        _disk = new RecordDisk(new SimStoreLink(world, this), _note.ToString())
        {
            BlockBytes = 2 << 10,
            MaxPatchBytes = 1 << 10,
            DeletesByItself = false,
            FirstPauseMs = 0,
            WritesPerPlace = world.GoesOn ? 8 : null,
            Faults = world.Bug.InWal(),
        };
        if (_ownership.HasGoneBack)
        {
            world.Checker.AcceptLoss();
        }

        long acknowledged = world.Checker.Acknowledged;
        if (!_disk.TryClaim(_record, _ownership.HasGoneBack ? _ownership.Memory.Ceiling(Now.WallMs) : default))
        {
            End(hasFailed: false);
            return;
        }

        world.Claimed(number, Written.Epoch);
        SimViolationException.Unless(_note.Level <= level, "level", $"{Name} runs level {_note.Level}");
        _wroteMs = world.NowMs;
        long loadedAtMs = world.NowMs + world.LoadMs();
        Own(loadedAtMs, acknowledged);
    }

    // One step of an owner. Its calls to the store come one after the other, because each lets the world run.
    private void Own(long loadedAtMs, long acknowledged) => After(_replica?.MayHaveWork == true ? 1 : 20, () =>
    {
        if (IsStopping)
        {
            _replica?.Dispose();
            _replica = null;
            _disk!.Touch((_note! with { IsReleased = true, Level = world.LevelOfAll(_note!.Level) }).ToString());
            Dispose();
            return;
        }

        HeadMark before = Written;
        if (world.NowMs - _wroteMs >= Ownership.PulseMs)
        {
            _disk!.Touch();
            _disk.DeleteSome();
            _disk.DeleteLeftPlaces();
        }
        else if (_replica is not null)
        {
            _replica.Write();
        }
        else if (world.NowMs >= loadedAtMs)
        {
            _replica = new SimOwnerReplica(world, this, _disk!, log => Load(log, acknowledged));
        }

        _wroteMs = Written == before ? _wroteMs : world.NowMs;
        if (_replica?.Failure is { } failure)
        {
            throw failure;
        }

        Own(loadedAtMs, acknowledged);
    });

    private void Load(OwnedLog log, long acknowledged)
    {
        long loaded = log.Tree.LastApplied;
        SimViolationException.Unless(
            loaded >= acknowledged, "fence", $"{Name} has loaded {loaded} entries of {acknowledged} acknowledged");
        if (_ownership.IsHeadKnown)
        {
            return;
        }

        DateTimeOffset now = DateTimeOffset.FromUnixTimeMilliseconds(OwnersTime.WallMs);
        long zxid = FirstZxids.OfOwner(log.HighestZxid, _ownership.Memory.Zxid, now);
        if (_ownership.EndsSessions)
        {
            log.LeapWithoutSessions(zxid);
        }
        else
        {
            log.Leap(zxid, _note!.Level);
        }
    }

    private void End(bool hasFailed, string? reason = null)
    {
        (HeadMark written, bool hasServed, long zxid) = (Written, Serving is not null, Zxid);
        _replica?.Dispose();
        _disk!.Dispose();
        (_disk, _replica) = (null, null);
        world.Trace(TraceKind.Halted, number, written.Epoch, reason);
        Take(_ownership.Ended(world.NowMs, written, hasServed, hasFailed, zxid, sessionMs: 0));
    }
}
