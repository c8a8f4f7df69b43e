using System.Globalization;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A member of a namespace. Its disk is its folder on a silo. No supervisor starts it: the silo does what the shipped
/// <see cref="MemberKeeper"/> decides, and deletes the folder when its catalog has retired the member.
/// </summary>
internal sealed class GridMember(SimSpace space, int id, SimSilo silo)
    : SimMember(space.World, id, new MemberKeeper(id, 0).FirstVoters(space.Listed), silo.Clock)
{
    // The members whose silos this process has read in a catalog. It cannot address any other.
    private readonly HashSet<int> _known = [];
    private MemberKeeper? _keeper;
    private string? _incarnation;
    private bool _wasWiped;

    public SimSilo Silo => silo;

    public SimSpace Space => space;

    public override int Machine => silo.Id;

    public bool HasFolder { get; private set; }

    /// <summary>What its silo says about it; null for nothing.</summary>
    public MemberStatus? Report { get; private set; }

    /// <summary>Whether its data are lost, or may turn out to be.</summary>
    public bool IsSpoilt => _wasWiped || IsDamaged || IsRolledBack || silo.IsDead;

    private long NowMs => Clock.Now.MonotonicMs;

    /// <summary>Takes the next step that the silo's catalog asks for.</summary>
    public void Tend(Catalog catalog)
    {
        if (catalog.HasRetired(space.Id, Number))
        {
            Retire();
            return;
        }

        if (catalog.Find(space.Id) is not { } listed || listed.Find(Number) is not { } own)
        {
            return;
        }

        MemberKeeper keeper = _keeper ??=
            new MemberKeeper(Number, space.Grid.Options.HealAfterMs) { Faults = space.World.Options.Bug.InGrid() };
        switch (Process is null ? keeper.NextStep(own, NowMs) : MemberStep.Wait)
        {
            case MemberStep.Prepare when !IsRolledBack:
                Attempt(Prepare);
                break;
            case MemberStep.Start:
                Run(keeper, own);
                break;
        }

        if (Process is { } process)
        {
            Array.ForEach(listed.Members, other => _known.Add(other.Replica.Value));
            process.Post(replica => Report = keeper.Steer(replica, listed));
        }
        else
        {
            Report = _keeper?.Report(listed);
        }
    }

    public void SiloEnded(CrashKind kind)
    {
        if (HasFolder)
        {
            EndProcess(kind);
        }

        (_keeper, Report) = (null, null);
        _known.Clear();
    }

    public void SiloPaused(long us) => base.PauseFor(us);

    /// <summary>Somebody deletes its folder. A replica that runs notices that, and stops.</summary>
    public override void Wipe()
    {
        if (HasFolder)
        {
            space.World.Trace.Add(space.Grid.NowUs, TraceKind.Fault, Id, 0, 0, "its folder is wiped");
            space.Grid.Counts.Wiped++;
            if (Process is not null)
            {
                _keeper!.Halted("Its files were deleted.");
            }

            _wasWiped = true;
            DropFolder();
        }
    }

    public override void Start()
    {
        // The silo does that, when it next tends this member.
    }

    public override void Stop(CrashKind kind, int downMs) => silo.Stop(kind, downMs);

    public override void PauseFor(long us) => silo.PauseFor(us);

    public override bool CanAddress(int member) => _known.Contains(member);

    public override string ToString() =>
        $"{base.ToString()}; silo {silo.Id}{(IsSpoilt ? ", spoilt" : "")}, reports {Report?.State} {Report?.Fault}";

    protected override void OnHalted(StorageException error) => _keeper!.Halted(error.Message);

    protected override void OnRefused(StorageException error) => _keeper!.CouldNotStart(error.Message, NowMs);

    protected override void OnCrashed(CrashKind kind) => silo.Stop(kind, space.Grid.Random.Between(20, 1000));

    private static string TextOf(ulong incarnation) => incarnation.ToString("x16", CultureInfo.InvariantCulture);

    private void Prepare()
    {
        HasFolder = true;
        WalOptions options = space.World.Options.WalOptions with { DrawIncarnation = space.World.NewSecret };
        using DataDirectory directory = DataDirectory.Open(SimProcess.Folder, options, Disk);
        _keeper!.Prepared(_incarnation = TextOf(directory.Incarnation));
    }

    private void Run(MemberKeeper keeper, SpaceMember own)
    {
        if (!keeper.MayRunWith(own, _incarnation))
        {
            keeper.Lost("Its data directory was deleted or replaced.");
            return;
        }

        (HasFolder, IsGone) = (true, false);
        base.Start();
        if (Process is { } process)
        {
            keeper.Started();
            space.Checker.OnStarted(Number, TextOf(process.Incarnation));
        }
    }

    private void Retire()
    {
        (_keeper, Report, IsGone) = (null, null, true);
        if (HasFolder)
        {
            space.World.Trace.Add(space.Grid.NowUs, TraceKind.Died, Id, 0, 0, "its silo deletes its folder");
            space.Checker.OnDeleted(Number);
            DropFolder();
        }
    }

    private void DropFolder()
    {
        ReplaceDisk();
        (HasFolder, _incarnation) = (false, null);
    }
}
