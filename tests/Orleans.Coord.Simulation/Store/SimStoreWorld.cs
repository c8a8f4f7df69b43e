using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Silos that come and go around one log in a store that is slow, fails, and loses answers, while clients take turns at
/// one lock. After the faults, an owner must serve and stay. Then it is killed, and the next one is stopped, and each
/// must be replaced in time. Then only the owner loses the store. In the end the store goes back. The silos then go on
/// by themselves, or nobody may serve until all have stopped. The clients outlive both.
/// </summary>
internal sealed class SimStoreWorld(ulong seed, PlantedBug bug, int traceLines) : ISimulation
{
    public const long StartWallMs = 1_600_000_000_000;

    private const int FaultsMs = 60_000;

    // A take-over, and the longest session time-out.
    private const int CutMs = 45_000;

    // The oldest level that a silo may have, which leaps by a snapshot.
    private const byte OldLevel = FeatureLevels.LogGaps - 1;

    private const int CalmLatencyMs = 10;
    private const int CalmLoadMs = 200;

    private readonly SimTrace _trace = new(traceLines);
    private readonly List<SimHolder> _holders = [];
    private bool _isCalm;
    private long _awayUntilMs;
    private long _slowUntilMs;
    private int _unluckyPercent;

    public ulong Seed => seed;

    public PlantedBug Bug => bug;

    public SplitMix64 Random { get; } = new(seed);

    public SimScheduler Scheduler { get; } = new();

    public SimRecords Records => field ??= new(Scheduler);

    /// <summary>All that ever ran, oldest first.</summary>
    public List<SimOwnerSilo> Silos { get; } = [];

    public HolderChecker Checker => field ??= new(this, _holders);

    /// <summary>
    /// Whether the silos act as with <c>AddCoordPostgres</c>: the head moves, and a loss stops nothing.
    /// </summary>
    public bool GoesOn => seed % 5 is 0 or 2;

    /// <summary>Whether the silos reach each other through the store.</summary>
    public bool AreSilosFar => GoesOn && seed % 2 == 0;

    /// <summary>Whether such silos have not connected again since the store's fail-over.</summary>
    public bool AreTunnelsBroken => HasStoreGoneBack && NowMs < _awayUntilMs + 2500;

    /// <summary>What <see cref="Ownership"/> waits for after a loss.</summary>
    public int? LongestSessionMs => !GoesOn ? null : bug == PlantedBug.GoOnAtOnce ? 0 : 30_000;

    public bool HasStoreGoneBack { get; private set; }

    /// <summary>Whether no holder releases its lock.</summary>
    public bool HoldersKeep { get; private set; }

    /// <summary>Whether no holder reaches an owner.</summary>
    public bool AreHoldersAway { get; private set; }

    /// <summary>Whether only the one that has the lock reaches none, so that nobody can tell it of its loss.</summary>
    public bool IsHolderAway { get; private set; }

    public long NowMs => Scheduler.NowUs / 1000;

    public ulong TraceHash => _trace.Hash;

    public SimFigures Figures => new() { VirtualMs = NowMs, Entries = Checker.Writes, Replies = Checker.Grants };

    private SimOwnerSilo[] Running => [.. Silos.Where(static silo => silo.IsAlive && !silo.IsStopping)];

    private SimOwnerSilo? Owner => Array.Find(Running, silo => silo.ServedEpoch == Records.Head?.Mark.Epoch);

    public void Run()
    {
        try
        {
            _unluckyPercent = Random.Pick(0, 2, 10, 25);
            for (int count = Random.Between(1, 5); count > 0; count--)
            {
                Start();
            }

            foreach (HolderKind kind in Enum.GetValues<HolderKind>())
            {
                _holders.Add(new SimHolder(this, kind, Random.Pick(4000, 12_000, 30_000), isInside: !Random.OneIn(3)));
                Scheduler.After(Random.Below(1_000_000), _holders[^1].Step);
            }

            // All are planned now, because a silo's call may last until one of them has happened.
            for (long atMs = 0; (atMs += Random.Between(1, 4000)) < FaultsMs;)
            {
                Scheduler.At(atMs * 1000, Disturb);
            }

            Scheduler.At(FaultsMs * 1000L, () => _isCalm = true);
            Scheduler.RunFor(FaultsMs + 19_000);
            CheckRecovery();
            CheckCutOwner();
            if (GoesOn)
            {
                CheckGoingOn();
            }
            else
            {
                CheckLoss();
            }
        }
        finally
        {
            Silos.ForEach(static silo => silo.Dispose());
        }
    }

    public string Describe() => $"seed {seed}, with a log in a store\n{_trace.Describe()}{Records.Head}\n"
        + string.Concat(Running.Select(static silo => $"{silo.Name} of {silo.Cluster}: {silo.State}\n"));

    public bool Reaches(SimOwnerSilo silo) => NowMs >= Math.Max(_awayUntilMs, silo.CutOffUntilMs);

    public bool IsUnlucky() => !_isCalm && Random.Percent(_unluckyPercent);

    /// <summary>The time of a request to the store, or of its answer.</summary>
    public int Latency() => NowMs < _slowUntilMs ? Random.Between(50, 1500) : Random.Between(1, CalmLatencyMs);

    public int LoadMs() => _isCalm ? CalmLoadMs : Random.Pick(10, CalmLoadMs, 5000);

    public byte LevelOfAll(byte present) =>
        Math.Max(present, Silos.Where(silo => silo.IsAlive).Min(silo => silo.Level));

    public bool IsYoungest(SimOwnerSilo silo, OwnerNote? owner) => !Silos.SkipWhile(other => other != silo).Skip(1)
        .Any(other => other.IsAlive && other.Cluster == silo.Cluster && other.Name != owner?.Silo);

    /// <summary>How far a new silo's wall clock is ahead.</summary>
    public long WallAheadMs() => HasStoreGoneBack ? 0 : Random.Pick(0, 0, 180_000, -180_000);

    /// <summary>The replica of any silo that takes itself for the owner.</summary>
    public SimOwnerReplica? PickServing() =>
        Silos.Select(static silo => silo.Serving).OfType<SimOwnerReplica>().ToArray() is [_, ..] serving
            ? Random.PickOf(serving)
            : null;

    public void Claimed(int silo, long epoch) => Trace(TraceKind.Leads, silo, epoch);

    public void Trace(TraceKind kind, int silo, long value = 0, string? text = null) =>
        _trace.Add(Scheduler.NowUs, kind, silo, value, text: text);

    private void Start(string? cluster = null)
    {
        cluster ??= seed % 4 == 0 && Random.OneIn(3) ? "green" : "blue";
        byte level = _isCalm || Random.OneIn(2) ? FeatureLevels.LogGaps : OldLevel;
        Silos.Add(new SimOwnerSilo(this, Silos.Count + 1, cluster, level));
        Trace(TraceKind.Start, Silos.Count, Silos[^1].Level, cluster);
        Silos[^1].Start();
    }

    private void Disturb()
    {
        long untilMs = NowMs + Random.Between(100, 12_000);
        SimOwnerSilo? silo = Running is [] ? null : (Random.OneIn(3) ? null : Owner) ?? Random.PickOf(Running);
        (string name, Action fault) = silo is null ? ("start", () => Start()) : Random.Pick<(string, Action)>(
            ("start", () => Start()),
            ("start", () => Start()),
            ("kill", silo.Dispose),
            ("stop", () => silo.IsStopping = true),
            ("freeze", () => silo.FrozenUntilMs = untilMs),
            ("cut from the store", () => silo.CutOffUntilMs = untilMs),
            ("long cut from the store", () => silo.CutOffUntilMs = Math.Min(untilMs + 20_000, FaultsMs + 12_000)),
            ("cut from the silos", () => silo.UnreachableUntilMs = untilMs),
            ("outage of the store", () => _awayUntilMs = untilMs),
            ("slow store", () => _slowUntilMs = untilMs));
        Trace(TraceKind.Fault, silo is null ? 0 : Silos.IndexOf(silo) + 1, untilMs, name);
        fault();
    }

    private void CheckRecovery()
    {
        Start("blue");
        Await(90_000, "an owner", () => Owner is not null);
        string cluster = Owner!.Cluster;
        Start(cluster);
        Start(cluster);
        SimOwnerSilo owner = Owner;
        long epoch = owner.ServedEpoch;
        Scheduler.RunFor(15_000);
        SimViolationException.Unless(Owner?.ServedEpoch == epoch, "living owner", "it was deposed without a fault");
        SimViolationException.Unless(
            Running.All(silo => silo == owner
                || silo.State == (silo.Cluster == cluster ? OwnershipState.Following : OwnershipState.OtherCluster)),
            "liveness", "not all silos know the owner");

        // Two missed probes, the watch, and the loading. That leaves a holder two of its six seconds.
        // A far owner is watched by the head, and gets time to connect again.
        int farMs = AreSilosFar ? 8000 : 0;
        (long clockErrorMs, bool wasStill) = (Checker.ClockErrorMs, Checker.IsTimeStill);
        owner.Dispose();
        Await(4000 + farMs, "an owner after a kill", () => Owner?.Cluster == cluster);
        Scheduler.RunFor(3000);

        // The owner's next step, a probe, the turn of a younger silo that may be too old, and the loading.
        Owner!.IsStopping = true;
        Await(3500 + farMs, "an owner after a stop", () => Owner?.Cluster == cluster);

        (int writes, int grants) = (Checker.Writes, Checker.Grants);
        Await(120_000, "a write and a grant", () => Checker.Writes > writes && Checker.Grants > grants);
        SimViolationException.Unless(
            wasStill || Math.Abs(Checker.ClockErrorMs - clockErrorMs) < 1000, "clock",
            $"two changes of the owner have moved the log's time by {Checker.ClockErrorMs - clockErrorMs} ms");
    }

    // Random faults rarely leave an owner alone for so long. It hears of no successor, and its holder keeps the lock.
    private void CheckCutOwner()
    {
        Start(Owner!.Cluster);
        HoldersKeep = true;
        Await(120_000, "a holder", () => _holders.Any(static holder => holder.Believes));
        Scheduler.RunFor(Random.Between(0, 4000));
        SimOwnerSilo owner = Owner!;
        Trace(TraceKind.Fault, Silos.IndexOf(owner) + 1, text: "lasting cut from the store");
        owner.CutOffUntilMs = NowMs + CutMs;
        Scheduler.RunFor(CutMs);
        HoldersKeep = false;
        Await(30_000, "the end of a deposed owner", () => owner.Serving is null && Owner is not null);
    }

    // Silos are replaced one by one, so some silo always runs that knows of the lost writes, or has heard of them.
    private void CheckLoss()
    {
        string cluster = Owner!.Cluster;
        Array.ForEach([.. Running.Where(silo => silo.Cluster != cluster)], static silo => silo.Dispose());
        Start(cluster);
        Action goBack = Random.OneIn(2) ? Records.Remember() : Records.Clear;
        Scheduler.RunFor(Random.Pick(4000, 20_000));
        (long epoch, HasStoreGoneBack) = (Owner!.ServedEpoch, true);
        goBack();
        foreach (SimOwnerSilo old in Running)
        {
            Start(cluster);
            Scheduler.RunFor(3000);
            old.Dispose();
        }

        Scheduler.RunFor(5000);
        SimViolationException.Unless(
            PickServing() is null, "token", $"a silo serves although the store has lost writes of epoch {epoch}");
        AcceptLoss(goBack);
    }

    // The store goes back while the silos run on. Only the owner may know of the lost writes, so then it must live.
    private void CheckGoingOn()
    {
        string cluster = Owner!.Cluster;
        Array.ForEach([.. Running.Where(silo => silo.Cluster != cluster)], static silo => silo.Dispose());
        Start(cluster);
        Scheduler.RunFor(3000);
        Action goBack = Random.OneIn(3) ? Records.Clear : Records.Remember();
        int lostMs = Random.Pick(1100, 6000, 20_000);
        HoldersKeep = seed % 5 == 0;
        Scheduler.RunFor(lostMs);
        SimOwnerSilo owner = Owner!;
        (long epoch, HasStoreGoneBack) = (owner.ServedEpoch, true);

        // No fail-over is instant. The first write that fails makes the owner look at the head before it writes blocks.
        _awayUntilMs = NowMs + Random.Between(1500, 5000);
        goBack();
        IsHolderAway = HoldersKeep;
        Trace(TraceKind.Fault, 0, lostMs, "the store goes back");
        if (lostMs > 2 * Ownership.GlanceMs)
        {
            Random.Pick<Action>(owner.Dispose, Freeze, () => Start(cluster))();
        }

        // An owner that wakes tells of further lost writes, and the wait then begins anew.
        Await(owner.IsFrozen ? 80_000 : 45_000, "an owner after the loss", () => Owner?.ServedEpoch > epoch);
        Scheduler.RunFor(5000);
        (HoldersKeep, IsHolderAway) = (false, false);
        (int writes, int grants) = (Checker.Writes, Checker.Grants);
        Await(120_000, "grants after the loss", () => Checker.Writes > writes && Checker.Grants > grants + 1);
        Await(90_000, "silos that follow the new owner", () => Owner is { } next
            && Running.All(silo => silo == next || silo.State == OwnershipState.Following));

        // When it wakes, it finds its connections broken.
        void Freeze()
        {
            owner.FrozenUntilMs = NowMs + Random.Between(100, 60_000);
            owner.CutOffUntilMs = owner.FrozenUntilMs + 1100;
        }
    }

    // The operator's steps. A ZooKeeper client that has lost its connection keeps its session for as long as it takes.
    private void AcceptLoss(Action goBack)
    {
        Array.ForEach(Running, static silo => silo.Dispose());

        // Only a right clock raises the tokens. A wrong one has given the log a lead of three minutes and some leaps.
        Await(600_000, "a clock that overtakes the zxids", () =>
            FirstZxids.At(DateTimeOffset.FromUnixTimeMilliseconds(StartWallMs + NowMs)) > Checker.Acknowledged);
        Scheduler.RunFor(30_000);
        goBack();
        Checker.AcceptLoss();

        // The owner that has seen the gap may be gone before any client connects.
        AreHoldersAway = true;
        string cluster = Records.Head?.Note.Cluster ?? "blue";
        for (int owners = Random.Between(1, 3); owners > 0; owners--)
        {
            Owner?.Dispose();
            Start(cluster);
            Await(10_000, "an owner after the loss", () => Owner is not null);
        }

        AreHoldersAway = false;
        (int writes, int grants) = (Checker.Writes, Checker.Grants);
        Await(180_000, "grants after the loss", () => Checker.Writes > writes && Checker.Grants > grants + 1);
    }

    private void Await(int boundMs, string what, Func<bool> condition) => SimViolationException.Unless(
        Scheduler.TryRunUntil(boundMs, condition, everyActions: 1), "liveness", $"not within {boundMs} ms: {what}");
}
