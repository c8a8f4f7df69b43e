using Orleans.Coord.Replication.Owner;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Silos that come and go around one log in a store that is slow, fails, and loses answers. After the faults, an owner
/// must serve and stay. Then it is killed, and the next one is stopped, and each must be replaced in time.
/// </summary>
internal sealed class SimStoreWorld(ulong seed, PlantedBug bug, int traceLines) : ISimulation
{
    private const int FaultsMs = 60_000;
    private const int CalmLatencyMs = 10;
    private const int CalmLoadMs = 200;

    private readonly SimTrace _trace = new(traceLines);
    private bool _isCalm;
    private long _awayUntilMs;
    private long _slowUntilMs;
    private int _unluckyPercent;
    private long _values;
    private int _answers;

    public ulong Seed => seed;

    public PlantedBug Bug => bug;

    public SplitMix64 Random { get; } = new(seed);

    public SimScheduler Scheduler { get; } = new();

    public SimRecords Records => field ??= new(Scheduler);

    /// <summary>All that ever ran, oldest first.</summary>
    public List<SimOwnerSilo> Silos { get; } = [];

    /// <summary>The longest log that an owner has acknowledged.</summary>
    public List<long> Acknowledged { get; private set; } = [];

    public long NowMs => Scheduler.NowUs / 1000;

    public ulong TraceHash => _trace.Hash;

    public SimFigures Figures => new() { VirtualMs = NowMs, Entries = Acknowledged.Count, Replies = _answers };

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

            // All are planned now, because a silo's call may last until one of them has happened.
            for (long atMs = 0; (atMs += Random.Between(1, 4000)) < FaultsMs;)
            {
                Scheduler.At(atMs * 1000, Disturb);
            }

            Scheduler.At(FaultsMs * 1000L, () => _isCalm = true);
            Scheduler.RunFor(FaultsMs + 15_000);
            CheckRecovery();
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

    public long NextValue() => ++_values;

    public void Answered() => _answers++;

    public void Claimed(int silo, long epoch) => Trace(TraceKind.Leads, silo, epoch);

    // An owner's answer may come late, after the next owner has appended more.
    public void Acknowledge(int silo, List<long> entries)
    {
        int shared = Math.Min(entries.Count, Acknowledged.Count);
        SimViolationException.Unless(
            entries.Take(shared).SequenceEqual(Acknowledged.Take(shared)), "fence",
            $"m{silo} has acknowledged entry {entries.Count} of a log that differs from an acknowledged one");
        Acknowledged = entries.Count > Acknowledged.Count ? [.. entries] : Acknowledged;
        Trace(TraceKind.Applied, silo, entries.Count);
    }

    public void Trace(TraceKind kind, int silo, long value = 0, string? text = null) =>
        _trace.Add(Scheduler.NowUs, kind, silo, value, text: text);

    private void Start(string? cluster = null)
    {
        cluster ??= seed % 4 == 0 && Random.OneIn(3) ? "green" : "blue";
        Silos.Add(new SimOwnerSilo(this, Silos.Count + 1, cluster, (byte)(_isCalm ? 2 : Random.Between(1, 2))));
        Trace(TraceKind.Start, Silos.Count, Silos[^1].Level, cluster);
        Silos[^1].Start();
    }

    private void Disturb()
    {
        long untilMs = NowMs + Random.Between(100, 8000);
        SimOwnerSilo? silo = Running is [] ? null : (Random.OneIn(3) ? null : Owner) ?? Random.PickOf(Running);
        (string name, Action fault) = silo is null ? ("start", () => Start()) : Random.Pick<(string, Action)>(
            ("start", () => Start()),
            ("start", () => Start()),
            ("kill", silo.Dispose),
            ("stop", () => silo.IsStopping = true),
            ("freeze", () => silo.FrozenUntilMs = untilMs),
            ("cut from the store", () => silo.CutOffUntilMs = untilMs),
            ("cut from the silos", () => silo.UnreachableUntilMs = untilMs),
            ("outage of the store", () => _awayUntilMs = untilMs),
            ("slow store", () => _slowUntilMs = untilMs));
        Trace(TraceKind.Fault, silo is null ? 0 : Silos.IndexOf(silo) + 1, untilMs, name);
        fault();
    }

    private void CheckRecovery()
    {
        Start("blue");
        Await(30_000, "an owner", () => Owner is not null);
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
        owner.Dispose();
        Await(4000, "an owner after a kill", () => Owner?.Cluster == cluster);
        Scheduler.RunFor(3000);

        // The owner's next step, a probe, the turn of a younger silo that may be too old, and the loading.
        Owner!.IsStopping = true;
        Await(3500, "an owner after a stop", () => Owner?.Cluster == cluster);
    }

    private void Await(int boundMs, string what, Func<bool> condition) => SimViolationException.Unless(
        Scheduler.TryRunUntil(boundMs, condition, everyActions: 1), "liveness", $"not within {boundMs} ms: {what}");
}
