using System.Diagnostics;
using System.Globalization;
using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Faults;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos;

/// <summary>One run: prepare, load and faults at once, mend everything, look whether all promises were kept.</summary>
internal sealed class Trial
{
    // For what is no promise, such as the first start, on a machine that may be busy.
    private static readonly TimeSpan _deadline = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan _reconnecting = TimeSpan.FromSeconds(3);

    private readonly Options _options;
    private readonly Ensemble _ensemble;
    private readonly CancellationToken _stop;
    private readonly CancellationTokenSource _stopLoads;
    private readonly HolderLoad? _holders;
    private readonly Run _run;
    private readonly Grid _grid;
    private readonly ClusterFaults _cluster;
    private readonly ServiceHistory _service;
    private readonly (Run Run, (ILoad Load, int Actors)[] Loads)[] _trees;
    private TimeSpan _longestRecovery;
    private long? _loadEnded;

    private Trial(Options options, Ensemble ensemble, CancellationTokenSource stopLoads, CancellationToken stop)
    {
        (_options, _ensemble, _stopLoads, _stop) = (options, ensemble, stopLoads, stop);
        _run = new Run(Run.DefaultTree, ensemble.ConnectionString, options.Seed, stopLoads.Token)
        {
            Slowness = options.IsCluster ? 10 : 0,
        };
        _holders = options.HasHolders ? new HolderLoad(_run with { Stop = stop }, ensemble, options) : null;
        _grid = new Grid(options, ensemble, _run);
        _cluster = new ClusterFaults(options, ensemble, _grid, _run);
        _service = new ServiceHistory(
            [Run.DefaultTree, .. options.Namespaces], [.. ensemble.WithData.Select(member => member.Id)]);

        // The SDK finds every second namespace by its name, and the others by their ports.
        IEnumerable<Run> runs = options.Namespaces.Select((name, index) => _run with
        {
            Tree = name,
            ConnectionString = index % 2 == 0 ? $"{_run.ConnectionString};Namespace={name}" : _grid.AddressesOf(name),
        });
        _trees = [.. runs.Prepend(_run).Select(run => (run, LoadsOf(run).ToArray()))];
    }

    /// <summary>Runs it and prints what was found.</summary>
    /// <returns>Whether all promises were kept.</returns>
    /// <exception cref="LabException">The machine does not permit the lab.</exception>
    public static async Task<bool> RunAsync(Options options)
    {
        string length = options.Purpose == Purpose.Promises ? "" : $", {options.Seconds} s";
        Console.WriteLine($"{options.Shape}, {options.Members} members{length}, seed {options.Seed}");
        var ensemble = new Ensemble(options);
        using var stop = new CancellationTokenSource();
        using var stopLoads = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
        try
        {
            return await new Trial(options, ensemble, stopLoads, stop.Token).RunAsync();
        }
        finally
        {
            await stop.CancelAsync();
            ensemble.End();
        }
    }

    public static void Say(string what) =>
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {DateTime.UtcNow:HH:mm:ss.fff} {what}"));

    /// <summary>Waits until nothing is lacking, and returns how long that took.</summary>
    /// <exception cref="LivenessException">It took too long.</exception>
    public static async Task<TimeSpan> AwaitAsync(Func<Task<string[]>> lacking, TimeSpan limit, string after)
    {
        long begun = Run.Now;
        for (; await lacking() is { Length: > 0 } left; await Task.Delay(300))
        {
            if (Stopwatch.GetElapsedTime(begun) > limit)
            {
                throw new LivenessException($"{limit.TotalSeconds} s after {after}: {string.Join("; ", left)}");
            }
        }

        return Stopwatch.GetElapsedTime(begun);
    }

    // Each load, and how many actors it has.
    private IEnumerable<(ILoad, int)> LoadsOf(Run run)
    {
        if (_options.Purpose == Purpose.Promises)
        {
            yield break;
        }

        bool isAlone = !_options.IsCluster;
        yield return (new RegisterLoad(run), isAlone ? 6 : 3);
        yield return (new EphemeralLoad(run), isAlone ? 4 : 2);
        yield return (new WatchLoad(run), isAlone ? 5 : 2);
        yield return (new LockLoad(run), isAlone ? 4 : 3);
        yield return (new ProbeLoad(run, _ensemble, _grid, _service), 1);
        if (!_options.IsSoak)
        {
            yield return (new SetLoad(run), isAlone ? 3 : 1);
        }
        else if (run.Tree == Run.DefaultTree)
        {
            yield return (new SoakLoad(run, _ensemble, TimeSpan.FromSeconds(Math.Max(1, _options.Seconds / 720))), 1);
        }

        if (_options.StockClient is { } program)
        {
            yield return (new StockClientLoad(run, program, _grid.AddressesOf(run.Tree)), 1);
        }

        if (_options.IsApplication && run.Tree == Run.DefaultTree)
        {
            yield return (new DutyLoad(run, _ensemble), 1);
        }
    }

    private async Task<bool> RunAsync()
    {
        var nemesis = new Nemesis(_ensemble, _cluster, new SiloFaults(_options, _ensemble, _grid), _options);
        try
        {
            await RunAsync(nemesis);
        }
        catch (LivenessException e)
        {
            _run.Report(e.Message);
            _ensemble.WithData.ToList().ForEach(member => member.Keep(member.Describe()));
        }
        catch (Exception e) when (e is not LabException)
        {
            _run.Report($"an answer that nothing explains: {e}");
        }

        long end = _loadEnded ?? Run.Now;
        await File.WriteAllLinesAsync(Path.Combine(_options.Logs, "witness.log"), _ensemble.Holds.Lines());
        _ensemble.Holds.Check().Concat(_ensemble.Work.Check()).Concat(_service.Check(end))
            .Concat(_options.IsMachineBusy ? [] : _ensemble.Bystanders.Check())
            .Concat(_ensemble.Members.Select(member => member.Complaint).OfType<string>())
            .ToList().ForEach(_run.Report);

        // The verdict last: whoever keeps only the end has it.
        Console.WriteLine("faults: " + string.Join(", ", nemesis.Tally.Select(pair => $"{pair.Value} {pair.Key}")));
        Console.WriteLine(
            $"longest recovery {_longestRecovery.TotalSeconds:0} s, {_service.Outages(end).Count()} long outages, "
            + $"{_ensemble.Members.Sum(member => member.OwnEnds)} silos ended by themselves");
        foreach (string violation in _run.Violations.Take(20))
        {
            Console.WriteLine("BROKEN: " + violation);
        }

        return _run.Violations.Count == 0;
    }

    private async Task RunAsync(Nemesis nemesis)
    {
        await StartAsync();
        int actor = 0;
        _ = _holders is null ? null : ActAsync(_holders, actor++);
        Task[] actors =
        [
            .. _trees.SelectMany(tree => tree.Loads).SelectMany(
                one => Enumerable.Range(0, one.Actors).Select(_ => ActAsync(one.Load, actor++))),
            .. _options.IsCluster ? _ensemble.WithData.Select(WatchHealthAsync) : [],
        ];
        long loaded = Run.Now;
        await AwaitAsync(() => LackingAsync(loaded), _deadline, "the start of the load");
        using var faults = new CancellationTokenSource(TimeSpan.FromSeconds(_options.Seconds));
        await (_options.Purpose == Purpose.Promises
            ? nemesis.RunEachOnceAsync(RecoverAsync)
            : nemesis.RunAsync(RecoverAsync, faults.Token));
        await RecoverAsync("all faults");
        _loadEnded = Run.Now;
        await _stopLoads.CancelAsync();
        await Task.WhenAll(actors).WaitAsync(_deadline);
        foreach ((Run run, (ILoad Load, int)[] loads) in _trees.Where(tree => tree.Loads.Length > 0))
        {
            await using CoordClient last = run.Client();
            foreach ((ILoad load, _) in loads)
            {
                await last.SyncAsync().WaitAsync(_deadline);
                await load.FinishAsync(last).WaitAsync(_deadline);
            }

            Console.WriteLine($"{run.Tree}: {string.Join(", ", loads.Select(one => one.Load.Summary))}");
        }

        await nemesis.RunLossesAsync(RecoverAsync);
        Console.WriteLine(_holders?.Summary);
    }

    // A silo that joins gets the next free id. So they start one after the other, and their ids are ours.
    private async Task StartAsync()
    {
        int founders =
            _options.Shape is Shape.Program or Shape.Application ? SiloCommand.Founders : _options.Members;
        for (int count = founders; count <= _options.Members; count++)
        {
            List<Member> started = [.. _ensemble.Members.Take(count)];
            await AwaitAsync(
                () =>
                {
                    started.ForEach(member => member.Start());
                    return Task.FromResult<string[]>([.. started.Where(one => one.HasData && one.Mode() is null)
                        .Select(member => $"member {member.Id} does not serve")]);
                },
                _deadline, "the start");
        }

        _ = SuperviseAsync();
        _grid.CreateAll(_deadline);
        foreach ((Run run, (ILoad Load, int)[] loads) in _trees)
        {
            await using CoordClient client = run.Client();
            await client.EnsurePathAsync("/chaos").WaitAsync(_deadline);
            await Task.WhenAll(loads.Select(one => one.Load.PrepareAsync(client))).WaitAsync(_deadline);
        }
    }

    private async Task ActAsync(ILoad load, int actor)
    {
        try
        {
            await load.RunAsync(actor);
        }
        catch (Exception e)
        {
            _run.Report($"an answer to {load.GetType().Name} that nothing explains: {e}");
        }
    }

    private async Task SuperviseAsync()
    {
        for (; !_stop.IsCancellationRequested; await Task.Delay(1000))
        {
            _ensemble.Members.ToList().ForEach(member => member.Supervise());
        }
    }

    private async Task WatchHealthAsync(Member member)
    {
        for (; !_run.Stop.IsCancellationRequested; await Task.Delay(1000))
        {
            long begun = Run.Now;
            if ((await member.GetAsync("/healthz")).IsOk)
            {
                _service.SaidAllIsWell(member.Id, begun, Run.Now);
            }
        }
    }

    private async Task RecoverAsync(string after)
    {
        long since = Run.Now;
        TimeSpan took = await AwaitAsync(() => LackingAsync(since), _options.Recovery, after);
        _longestRecovery = took > _longestRecovery ? took : _longestRecovery;
        Say($"  all serves after {took.TotalSeconds:0.0} s");
        if (_options is { HasHolders: true, IsMachineBusy: false } && !_cluster.IsTreeFull)
        {
            // A holder whose silo has only just returned may still lose its session. The next fault is not to blame.
            await Task.Delay(_reconnecting);
            long settled = Run.Now;
            await AwaitAsync(
                () => Task.FromResult<string[]>([.. _ensemble.Holds.Unheld(settled).Select(one => $"{one} is free")]),
                _options.Recovery, after);
        }
    }

    // While the default tree is full, it owes its clients no write, and is rightly called unhealthy.
    private async Task<string[]> LackingAsync(long since)
    {
        bool isFull = _cluster.IsTreeFull;
        IEnumerable<ILoad> loads = _trees.Skip(isFull ? 1 : 0).SelectMany(tree => tree.Loads).Select(one => one.Load)
            .Where(_ => _loadEnded is null).Concat(isFull || _holders is null ? [] : [_holders]);
        List<string> lacking = [.. loads.SelectMany(load => load.Lacking(since))];

        // The rest costs the silos work, so it is asked last.
        if (lacking.Count > 0)
        {
            return [.. lacking];
        }

        lacking.AddRange(_ensemble.Lacking());
        lacking.AddRange(await _grid.LackingAsync());
        string probe = isFull ? "/readyz?exclude=space" : "/healthz";
        foreach (Member member in _options.IsCluster ? _ensemble.WithData : [])
        {
            if (await member.GetAsync(probe) is (false, string why))
            {
                lacking.Add($"{probe} of silo {member.Id} says {why.ReplaceLineEndings(" ")}");
            }
        }

        return [.. lacking];
    }
}

/// <summary>A healed ensemble does not serve.</summary>
internal sealed class LivenessException(string message) : Exception(message);
