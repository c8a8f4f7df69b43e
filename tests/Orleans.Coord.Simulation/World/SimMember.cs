using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>
/// One member: its machine, its disk, and the process that runs on it, if one does. A process that ends by itself is
/// started again after a while, as a supervisor would.
/// </summary>
/// <param name="world">The world it is in.</param>
/// <param name="number">Its id and its tenure.</param>
/// <param name="firstVoters">Whom it is started with; nobody if it waits to be added.</param>
/// <param name="clock">That of its silo; null if it has a machine of its own.</param>
internal class SimMember(SimWorld world, int number, IReadOnlyList<ReplicaId> firstVoters, SimClock? clock = null)
{
    private readonly SplitMix64 _random = new(world.Random.Next());
    private SimProcess? _ghost;
    private readonly Dictionary<int, long> _lives = [];
    private CrashKind _pendingCrash;
    private long _durable;
    private (SimDisk Disk, long Life)? _copy;
    private bool _copyRan;
    private (SimDisk Disk, long Durable)? _newest;
    private bool _isDiskAway;

    public int Id { get; } = Tenures.IdOf(number).Value;

    public int Number => number;

    /// <summary>Whether its id has a later holder.</summary>
    public bool IsFormer => world.Members[Id - 1] != this;

    /// <summary>The members that its settings list, where ids return.</summary>
    public IReadOnlyCollection<int> Listed { get; } = world.Model.Ensemble.Ids;

    /// <summary>Where it is on the network.</summary>
    public virtual int Machine => Id;

    public IReadOnlyList<ReplicaId> FirstVoters => firstVoters;

    public SimDisk Disk { get; private set; } = new(world.Random.Next()) { CapacityBytes = 64 << 20 };

    public SimClock Clock { get; } = clock ?? new(
        world.Time, world.Options.DriftPermille == 0 ? 0
            : world.Random.Between(-world.Options.DriftPermille, world.Options.DriftPermille));

    public SimProcess? Process { get; private set; }

    public long PausedUntilUs { get; private set; }

    public bool IsPaused => PausedUntilUs > world.NowUs;

    /// <summary>Bits of its disk were flipped, so it may refuse to start or stop at any time.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>It has refused its damaged disk, or lost it: it does not come back.</summary>
    public bool IsGone { get; protected set; }

    /// <summary>Whether an operator has a copy of its disk.</summary>
    public bool HasOldCopy => _copy is not null;

    /// <summary>Whether an old copy is in the place of its disk.</summary>
    public bool IsRolledBack => _newest is not null;

    /// <summary>Whether a second process goes under its id.</summary>
    public bool IsHaunted => _ghost is { IsAlive: true };

    /// <summary>Disk operations take so many times longer.</summary>
    public int DiskSlowness { get; set; } = 1;

    public long DiskDelayUs(SplitMix64 random) => 20 + ((long)random.Below(world.Options.DiskUs) * DiskSlowness);

    /// <summary>Starts a process, unless one runs.</summary>
    public virtual void Start()
    {
        // An old copy is started once. Each start raises its number, until it is higher than the one that was met last;
        // then only the entries that it lacks tell it, and those of the last second may not be known.
        if (Process is not null || IsGone || (IsRolledBack && _copyRan))
        {
            return;
        }

        _copyRan = IsRolledBack;
        PausedUntilUs = 0;
        Attempt(() =>
        {
            Process = new SimProcess(world, this, Disk);
            world.Trace.Add(world.NowUs, TraceKind.Start, Id, Process.Replica.Machine.LastApplied);
            bool clean = IsDamaged || !Process.Notes.Any(note => note.Contains("damaged", StringComparison.Ordinal));
            SimViolationException.Unless(
                clean, "storage", $"member {Id} found damage: {string.Join(' ', Process.Notes)}");
            SimViolationException.Unless(
                Process.Durable >= _durable, "storage",
                $"member {Id} opens its log with {Process.Durable} as the last entry; {_durable} was durable");
            Process.Seen = Process.Replica.Machine.LastApplied;
            Process.Begin();
        });
    }

    /// <summary>Whether it knows where another member is.</summary>
    public virtual bool CanAddress(int member) => true;

    /// <summary>Ends the process, if one runs, in the way named; it is started again after a while.</summary>
    public virtual void Stop(CrashKind kind, int downMs)
    {
        if (Process is null)
        {
            return;
        }

        world.Trace.Add(world.NowUs, TraceKind.Died, Id, (long)kind);
        EndProcess(kind);
        StartAfter(downMs);
    }

    public void Wake() => PausedUntilUs = 0;

    public virtual void PauseFor(long us) => PausedUntilUs = Math.Max(PausedUntilUs, world.NowUs + us);

    /// <summary>The machine stops at one of the next disk operations.</summary>
    public void CrashSoon(CrashKind kind, int operations)
    {
        _pendingCrash = kind;
        Disk.CrashAfter(operations);
    }

    /// <summary>The replica stops itself: storage has failed.</summary>
    public void Halt(SimProcess process, StorageException error)
    {
        if (process != Process)
        {
            process.End();
            return;
        }

        world.Trace.Add(world.NowUs, TraceKind.Halted, Id, 0, 0, error.Message);
        EndProcess(CrashKind.Kill);
        OnHalted(error);
    }

    /// <summary>Runs a part of the process; a stop of the machine ends it there.</summary>
    public void Guard(SimProcess process, Action work)
    {
        try
        {
            work();
        }
        catch (SimCrashException) when (process == Process)
        {
            Crashed();
        }
        catch (StorageException e)
        {
            Halt(process, e);
        }
        catch (DivergenceException e)
        {
            throw new SimViolationException("divergence guard", $"member {Id}: {e.Message}");
        }
    }

    /// <summary>An envelope arrives, from a process that may have ended since.</summary>
    public void Arrive(SimProcess from, byte[] bytes)
    {
        // Under an id that two use, either may be the one that is reached.
        bool haunted = _ghost is { IsAlive: true } && (Process is null || _random.OneIn(2));
        SimProcess? process = haunted ? _ghost : Process;
        if (process is not { IsAlive: true })
        {
            return;
        }

        // Of a process that has ended is taken what was on its way, unless it can have had no link.
        bool linked = Admits(process, from)
            && (from.IsAlive ? from.Member.Admits(from, process)
                : !from.IsOldCopy && !process.IsOldCopy);
        bool slips = world.Options.HasLaxLinks && (IsFormer || from.Member.IsFormer) && !process.IsGhost
            && !from.IsGhost && ReturningIds.IsConsensus(bytes);
        if (linked || slips)
        {
            SimViolationException.Unless(
                !from.IsOldCopy && !process.IsOldCopy, "rolled-back disk",
                $"members {from.Id} and {Id} are linked, and one of them runs on an old copy of its disk");
            world.Met(this, from.Member);
            _lives[from.Id] = process.IsGhost || from.IsGhost ? _lives.GetValueOrDefault(from.Id) : from.Life;
            world.Trace.Add(world.NowUs, TraceKind.Took, Id, from.Id, bytes.Length);
            process.Post(replica => replica.PeerMessage(new ReplicaId((byte)from.Id), bytes));
        }
    }

    /// <summary>A second process on the same disk must find the directory owned.</summary>
    public void TrySecondProcess()
    {
        if (Process is null)
        {
            return;
        }

        try
        {
            new SimProcess(world, this, Disk).End();
        }
        catch (StorageException e) when (e.Message.Contains("in use", StringComparison.Ordinal))
        {
            world.Trace.Add(world.NowUs, TraceKind.Refused, Id, 0, 0, "a second process on its disk");
            return;
        }
        catch (SimCrashException)
        {
            Crashed();
            return;
        }

        throw new SimViolationException("ownership", $"a second process of member {Id} was let onto its disk");
    }

    /// <summary>A process with this member's id and an empty disk joins in, beside the one that runs.</summary>
    public void HauntFor(int ms)
    {
        _ghost?.End();
        SimProcess ghost = new(world, this, new SimDisk(_random.Next()), isGhost: true);
        _ghost = ghost;
        ghost.Begin();
        world.Time.After(ms * 1000L, ghost.End);
    }

    /// <summary>The disk is replaced by an empty one; the id is used on, which the others must not fall for.</summary>
    public virtual void Wipe()
    {
        EndProcess(CrashKind.Kill);
        Disk = new SimDisk(_random.Next());
        IsGone = true;
        HauntFor(world.Options.UnsafeMs + SimTimes.RecoverMs);
    }

    /// <summary>Its machine gets an empty disk, and somebody keeps the old one.</summary>
    public void TakeDisk()
    {
        if (!IsGone)
        {
            world.Trace.Add(world.NowUs, TraceKind.Fault, Id, number, 0, "its disk is taken away");
            EndProcess(CrashKind.PowerLoss);
            IsGone = _isDiskAway = true;
        }
    }

    /// <summary>Somebody starts the disk that was taken away.</summary>
    public void ReturnDisk()
    {
        if (_isDiskAway)
        {
            world.Trace.Add(world.NowUs, TraceKind.Fault, Id, number, 0, "a former holder's disk is back");
            world.Revived++;
            IsGone = _isDiskAway = false;
            Start();
        }
    }

    /// <summary>An operator copies the disk.</summary>
    public void MakeCopy() => _copy = Process is { } process ? (Disk.Copy(), process.Life) : null;

    /// <summary>
    /// Whether this member has met another one in a later life than that in which its disk was copied.
    /// </summary>
    public bool KnowsMoreThanCopyOf(SimMember other) => _lives.GetValueOrDefault(other.Id) > other._copy?.Life;

    /// <summary>The operator puts the copy in the disk's place. Nobody may fall for it.</summary>
    public void RollBack()
    {
        EndProcess(CrashKind.Kill);
        _newest = (Disk, _durable);
        (Disk, _durable) = (_copy!.Value.Disk, 0);
        _copy = null;
        Start();
    }

    /// <summary>The operator has read the log, and puts the newest disk back: nothing is lost.</summary>
    public void PutNewestBack()
    {
        EndProcess(CrashKind.Kill);
        (Disk, _durable) = _newest!.Value;
        _newest = null;
        Start();
    }

    /// <summary>Flips a bit somewhere on the disk.</summary>
    public void FlipBit()
    {
        string[] files = [.. Disk.Files.Where(file => Disk.LengthOf(file) > 0)];
        if (files.Length > 0)
        {
            IsDamaged = true;
            string file = _random.PickOf(files);
            long offset = 0;
            for (int tries = 0; tries < 8 && (tries == 0 || Disk.IsZero(file, offset)); tries++)
            {
                // Rather where something is written than in the empty rest.
                offset = _random.Below((int)Disk.LengthOf(file));
            }

            world.Trace.Add(world.NowUs, TraceKind.Fault, Id, offset, 0, "bit flipped in " + file);
            Disk.FlipBit(file, offset, _random.Below(8));
        }
    }

    public override string ToString() =>
        $"member {number}: {(IsGone ? "gone" : Process is null ? "down" : (IsPaused ? "paused, " : "") + Process)}";

    /// <summary>The replica has stopped itself.</summary>
    protected virtual void OnHalted(StorageException error) => StartAfter(_random.Between(50, 1000));

    /// <summary>The machine has stopped in the middle of a disk operation.</summary>
    protected virtual void OnCrashed(CrashKind kind) => StartAfter(_random.Between(20, 1000));

    /// <summary>The disk could not be opened. If it is only failing or full, another attempt comes later.</summary>
    protected virtual void OnRefused(StorageException error)
    {
        if (error.InnerException is DiskException)
        {
            StartAfter(_random.Between(200, 1000));
        }
    }

    /// <summary>Opens the disk, which may be refused, or stop the machine.</summary>
    protected void Attempt(Action open)
    {
        try
        {
            open();
        }
        catch (SimCrashException)
        {
            Crashed();
        }
        catch (StorageException e)
        {
            Refused(e);
        }
    }

    protected void EndProcess(CrashKind kind)
    {
        SimProcess? process = Process;
        Process = null;
        _durable = process?.Durable ?? _durable;
        Disk.Restart(kind);
        process?.End();
        world.ProcessEnded(this);
    }

    /// <summary>Ends the process, and leaves it an empty disk and no copy.</summary>
    protected void ReplaceDisk()
    {
        EndProcess(CrashKind.Kill);
        (Disk, _durable, _copy, _newest, IsGone) = (new SimDisk(_random.Next()), 0, null, null, true);
    }

    // Whom it meets for the first time, or in a new life, it writes down.
    private bool Admits(SimProcess own, SimProcess other)
    {
        bool admits = false;
        Guard(own, () =>
        {
            try
            {
                admits = own.Admits(other);
            }
            catch (StorageException)
            {
                // No link without it; the next attempt finds more room.
            }
        });
        return admits;
    }

    private void Crashed()
    {
        world.Trace.Add(world.NowUs, TraceKind.Died, Id, (long)_pendingCrash, 1);
        EndProcess(_pendingCrash);
        OnCrashed(_pendingCrash);
    }

    private void StartAfter(int ms) => world.Time.After(ms * 1000L, Start);

    private void Refused(StorageException error)
    {
        world.Trace.Add(world.NowUs, TraceKind.Refused, Id, 0, 0, error.Message);
        Disk.Restart(CrashKind.Kill);
        OnRefused(error);
        if (error.InnerException is DiskException)
        {
            return;
        }

        SimViolationException.Unless(IsDamaged, "storage", $"member {Id} refuses a sound disk: {error.Message}");
        bool named = error.Message.Contains("/data", StringComparison.Ordinal);
        SimViolationException.Unless(named, "storage", $"the refusal names no file: {error.Message}");
        IsGone = true;
    }
}
