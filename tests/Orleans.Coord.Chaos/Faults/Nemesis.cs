using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>Breaks things, one or two at a time, as the seed has it, and mends them again.</summary>
internal sealed class Nemesis
{
    private readonly Ensemble _ensemble;
    private readonly ClusterFaults _cluster;
    private readonly Dice _dice;
    private readonly bool _isSoak;
    private readonly List<Fault> _faults;
    private readonly List<Fault> _last;
    private readonly Queue<Fault> _deck = new();

    /// <exception cref="FormatException">The options name a fault that this run cannot have.</exception>
    public Nemesis(Ensemble ensemble, ClusterFaults cluster, SiloFaults silos, Options options)
    {
        (_ensemble, _cluster, _dice, _isSoak) = (ensemble, cluster, new Dice(options.Seed), options.IsSoak);
        var machine = new MachineFaults(ensemble);
        var surroundings = new SurroundingFaults(ensemble);
        Fault[] all = options.IsSoak ? [.. cluster.OfSoak] : options.Purpose == Purpose.Promises ? [.. silos.Script] :
        [
            .. machine.OfProcessesAndLinks,
            .. options.HasHosts && ensemble.Store is null ? machine.OfDisks : [],
            .. options.IsCluster ? [.. cluster.OfSilos, .. silos.OfStorage] : Array.Empty<Fault>(),
            .. options.IsCluster && ensemble.Store is null ? [cluster.WipedDisk] : Array.Empty<Fault>(),
            .. options.Namespaces.Count > 0 ? cluster.OfNamespaces : [],
            .. options.IsCluster && ensemble.Store is null ? surroundings.OfProxies : [],
            .. options.HasHolders ? new ApplicationFaults(options, ensemble).All : [],
            .. ensemble.Store is { } store ? new StoreFaults(ensemble, store).All : [],
            .. ensemble.Store is PostgresServer database ? new PoolFaults(ensemble, database).All : [],
        ];
        Fault[] last = options.Purpose == Purpose.Chaos && ensemble.Store is not null
            ? [new OlderStore(options, ensemble, ensemble.Store).Fault]
            : [];
        string[] names = [.. all.Concat(last).Select(fault => fault.Name)];
        if (options.Faults?.Except(names).FirstOrDefault() is { } unknown)
        {
            throw new FormatException($"This run has no fault {unknown}. It has {string.Join(", ", names)}.");
        }

        (_faults, _last) = ([.. all.Where(IsWanted)], [.. last.Where(IsWanted)]);

        bool IsWanted(Fault fault) => options.Faults?.Contains(fault.Name) != false;
    }

    /// <summary>How often each fault was brought about.</summary>
    public SortedDictionary<string, int> Tally { get; } = new(StringComparer.Ordinal);

    /// <summary>Brings about faults until the time is up.</summary>
    /// <param name="recover">Waits until everything serves. Its argument says what has just ended.</param>
    /// <param name="stop">Ends it; the faults under way are mended first.</param>
    /// <exception cref="LivenessException">A healed ensemble did not come back.</exception>
    public async Task RunAsync(Func<string, Task> recover, CancellationToken stop)
    {
        string? unrecovered = null;
        while (!stop.IsCancellationRequested && _faults.Count > 0)
        {
            Fault[] faults = DrawSome();
            string names = string.Join(" and ", faults.Select(fault => fault.Name));
            if (faults[0].IsAlone && unrecovered is not null)
            {
                await recover(unrecovered);
            }

            Trial.Say(names);
            await Task.WhenAll(faults.Select(fault => BringAboutAsync(fault, _dice.Fork())));
            _ensemble.Heal();

            // Now and then the next fault strikes before the last is got over.
            unrecovered = names;
            if (_dice.Below(3) > 0 || _isSoak || _cluster.NeedsCleanUp || faults[0].IsAlone)
            {
                await recover(names);
                _ensemble.Bystanders.EndPromises(Run.Now);
                unrecovered = null;
            }

            if (_cluster.NeedsCleanUp)
            {
                await _cluster.CleanUpAsync();
                await recover($"the clean-up after {names}");
            }

            await _dice.PauseAsync(300, 1500);
        }
    }

    /// <summary>Brings about each fault once, in order, and waits for the recovery from each.</summary>
    /// <inheritdoc cref="RunAsync"/>
    public Task RunEachOnceAsync(Func<string, Task> recover) => RunEachAsync(_faults, recover);

    /// <summary>Brings about the faults that lose acknowledged writes. Check the loads' writes before.</summary>
    /// <inheritdoc cref="RunAsync"/>
    public Task RunLossesAsync(Func<string, Task> recover) => RunEachAsync(_last, recover);

    private async Task RunEachAsync(List<Fault> faults, Func<string, Task> recover)
    {
        foreach (Fault fault in faults)
        {
            Trial.Say(fault.Name);
            await BringAboutAsync(fault, _dice.Fork());
            _ensemble.Heal();
            await recover(fault.Name);
            _ensemble.Bystanders.EndPromises(Run.Now);
        }
    }

    private Fault[] DrawSome()
    {
        bool wantsTwo = !_isSoak && _dice.Below(3) == 0;
        Fault first = Deck().Dequeue();
        if (!wantsTwo || first.IsAlone || Deck().Peek().IsAlone)
        {
            return [first];
        }

        return [.. new[] { first, Deck().Dequeue() }.Distinct()];
    }

    // Faults are dealt like cards, so that a run has each of them before it has any twice.
    private Queue<Fault> Deck()
    {
        if (_deck.Count == 0)
        {
            _dice.Shuffle(_faults).ForEach(_deck.Enqueue);
        }

        return _deck;
    }

    private async Task BringAboutAsync(Fault fault, Dice dice)
    {
        Tally[fault.Name] = Tally.GetValueOrDefault(fault.Name) + 1;
        Trial.Say($"  {fault.Name}: {await Task.Run(() => fault.BringAbout(dice))}");
    }
}
