using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>
/// What an application does to the library inside it: it blocks its thread pool, stops in the middle of work, and fails
/// to start. Each strikes the worker, and also a silo if the silos are an application's.
/// </summary>
internal sealed class ApplicationFaults(Options options, Ensemble ensemble)
{
    // An application blocks its thread pool when it gets this signal.
    private const string BlockSignal = "WINCH";
    private const int FailedStarts = 3;

    // Each holder speaks several times within this.
    private static readonly TimeSpan _heard = TimeSpan.FromSeconds(3);

    public IEnumerable<Fault> All => OfWorker.Concat(options.IsApplication ? OfSilos : [])
        .Select(fault => fault with { IsAlone = true });

    private Fault[] OfWorker =>
    [
        new("worker-blocked", BlockWorkerAsync),
        new("worker-stopped-at-work", _ => StopAtWorkAsync(ofWorker: true)),
        new("worker-fails-to-start", _ => Task.FromResult(FailWorkersStart())),
    ];

    private Fault[] OfSilos =>
    [
        new("leader-blocked", _ => BlockSiloAsync(Leader)),
        new("follower-blocked", BlockFollowerAsync),
        new("stopped-at-work", _ => StopAtWorkAsync(ofWorker: false)),
        new("fails-to-start", dice => Task.FromResult(FailSilosStart(dice.Pick(ensemble.Members)))),
    ];

    private Member Leader => ensemble.Leader() ?? throw new LivenessException("no silo leads after a recovery");

    // A blocked pool alone costs a client nothing. So one of its silos freezes too, and it must give those names up.
    private async Task<string> BlockWorkerAsync(Dice dice)
    {
        Member silo = dice.Pick([.. ensemble.WithData.Except([Leader])]);
        Fact[] held = await HeldAsync(hold => hold.Name.StartsWith("worker", StringComparison.Ordinal));
        ensemble.Worker.Signal(BlockSignal);
        silo.Signal("STOP");
        await Task.Delay(TimeSpan.FromSeconds(Worker.BlockSeconds));
        await RequireKeptAsync(held.Where(hold => hold.Silo != silo.Id), "the worker");
        return $"for {Worker.BlockSeconds} s, while silo {silo.Id} is frozen";
    }

    // If a follower has the singleton, it is that one.
    private async Task<string> BlockFollowerAsync(Dice dice)
    {
        Fact[] singletons = await HeldAsync(hold => hold.Name == "inside-singleton");
        return await BlockSiloAsync(dice.Shuffle(ensemble.WithData.Except([Leader]))
            .MaxBy(silo => singletons.Any(hold => hold.Silo == silo.Id))!);
    }

    // A member needs no pool thread, so it keeps all. With a store it may lose all, and only the witness judges.
    private async Task<string> BlockSiloAsync(Member silo)
    {
        bool isMember = ensemble.Store is null;
        Fact[] held = await HeldAsync(hold =>
            isMember && hold.Silo == silo.Id && hold.Name.StartsWith("inside", StringComparison.Ordinal));
        ensemble.Bystanders.Spare(
            ensemble.Members.Where(one => isMember || one != silo).Select(one => one.Id),
            isMember ? Keeps.Process | Keeps.Lock : Keeps.Process, $"a blocked pool of silo {silo.Id}", Run.Now);
        silo.Signal(BlockSignal);
        await Task.Delay(TimeSpan.FromSeconds(options.BlockSeconds));
        await RequireKeptAsync(held, $"silo {silo.Id}");
        return $"silo {silo.Id}, for {options.BlockSeconds} s; it had to keep {held.Length} names";
    }

    private async Task<string> StopAtWorkAsync(bool ofWorker)
    {
        long since = Run.Now;
        Fact? run = null;
        await Trial.AwaitAsync(
            () =>
            {
                run = ensemble.Work.Since(since, WorkHistory.RunBegins)
                    .FirstOrDefault(one => WorkHistory.IsOfWorker(one) == ofWorker);
                return Task.FromResult<string[]>(run is null ? ["no run of the steady job begins"] : []);
            },
            options.Recovery, "a recovery");
        await Task.Delay(500);
        ensemble.Work.StoppedDuring(run!);
        if (ofWorker)
        {
            ensemble.Worker.End("TERM");
            ensemble.Worker.Start();
            return $"during the run of {run!.Value}";
        }

        ensemble.Members.Single(silo => silo.Id == run!.Silo).End("TERM");
        return $"silo {run!.Silo}, during the run of {run.Value}";
    }

    private string FailWorkersStart()
    {
        ensemble.Worker.End("TERM");
        RepeatFailedStart(ensemble.Worker.FailToStart);
        ensemble.Worker.Start();
        return $"{FailedStarts} times";
    }

    private string FailSilosStart(Member silo)
    {
        silo.End("TERM");
        RepeatFailedStart(silo.FailToStart);
        return $"silo {silo.Id}, {FailedStarts} times";
    }

    private void RepeatFailedStart(Action start)
    {
        for (int count = 0; count < FailedStarts; count++)
        {
            long begun = Run.Now;
            start();
            if (!ensemble.Work.Since(begun, WorkHistory.StartFails).Any())
            {
                throw new LivenessException("a start has ended before it came to the application's own service");
            }
        }
    }

    private async Task<Fact[]> HeldAsync(Func<Fact, bool> counts)
    {
        long since = Run.Now;
        await Task.Delay(_heard);
        return [.. ensemble.Holds.HeldSince(since).Where(counts).GroupBy(hold => hold.Name)
            .Select(holds => holds.MaxBy(hold => hold.Token)!)];
    }

    private async Task RequireKeptAsync(IEnumerable<Fact> held, string who)
    {
        string[] lost = [.. held.Except(await HeldAsync(_ => true)).Select(hold => hold.Name)];
        if (lost.Length > 0 && !options.IsMachineBusy)
        {
            throw new LivenessException($"a blocked thread pool has cost {who} {string.Join(", ", lost)}");
        }
    }
}
