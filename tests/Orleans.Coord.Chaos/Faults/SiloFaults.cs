using System.Diagnostics;
using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>
/// The faults under which each way to run must keep the two promises. Each strikes one silo, and lasts until the rivals
/// have what its holders had, or would have had the time for it. The leader of the log in a store is its owner.
/// </summary>
internal sealed class SiloFaults(Options options, Ensemble ensemble, Grid grid)
{
    // Time for a holder that was overtaken to show that it has not noticed.
    private static readonly TimeSpan _aftermath = TimeSpan.FromSeconds(3);

    /// <summary>All of them, in order. The last two leave a wrong clock and an empty tree behind.</summary>
    public IEnumerable<Fault> Script =>
    [
        .. OnEachRole("killed", KillAsync),
        .. OnEachRole("frozen", FreezeAsync),
        .. OnEachRole("without-peers", CutFromPeersAsync),
        .. OfStorage,
        .. OnEachRole("wiped", WipeAsync),
        .. new ApplicationFaults(options, ensemble).All,
        .. ensemble.Store is { } store ? [new OlderStore(options, ensemble, store).Fault] : Array.Empty<Fault>(),
        new("wrong-clock", LeadWithWrongClockAsync),
        new("all-data-lost", LoseAllDataAsync),
    ];

    /// <summary>Those in which a silo loses only its own way to its disk or to the store.</summary>
    public IEnumerable<Fault> OfStorage =>
    [
        .. OnEachRole("without-storage", CutFromStorageAsync),
        .. OnEachRole("cut-off", silo => Task.WhenAll(CutFromPeersAsync(silo), CutFromStorageAsync(silo))),
    ];

    // A new leader grants each session its time again. That is 10 s, or 30 s inside a silo with the log in a store.
    private TimeSpan TakeOverTime => TimeSpan.FromSeconds(ensemble.Store is null ? 25 : 45);

    private Member Leader => ensemble.Leader() ?? throw new LivenessException("no silo leads after a recovery");

    private IEnumerable<Fault> OnEachRole(string fault, Func<Member, Task> strike) =>
        from leads in (bool[])[true, false]
        let name = $"{(leads ? "leader" : "follower")}-{fault}"
        select new Fault(name, async dice =>
        {
            Member silo = leads ? Leader : dice.Pick([.. ensemble.WithData.Except([Leader])]);
            long begun = Run.Now;

            // An owner that only the store hears stays the owner, and the other silos' holders cannot reach it.
            if (ensemble.Store is null || name != "leader-without-peers")
            {
                ensemble.Bystanders.Spare(
                    ensemble.Members.Except([silo]).Select(other => other.Id), Keeps.Process | Keeps.Lock,
                    $"{name} at silo {silo.Id}", begun);
            }

            await strike(silo);
            return $"silo {silo.Id}, for {Stopwatch.GetElapsedTime(begun).TotalSeconds:0} s; its holders kept "
                + $"{ensemble.Holds.NotTakenOver(silo.Id, begun).Length} names";
        })
        { IsAlone = true };

    private Task KillAsync(Member silo)
    {
        silo.End("KILL");
        return RequireTakeOverAsync(silo);
    }

    private Task FreezeAsync(Member silo)
    {
        silo.Signal("STOP");
        return RequireTakeOverAsync(silo);
    }

    // Its clients still reach it.
    private async Task CutFromPeersAsync(Member silo)
    {
        ensemble.Members.ToList().ForEach(other => Cut(silo.Id, other.Id));
        await AwaitTakeOverAsync(silo, TakeOverTime);
    }

    private async Task CutFromStorageAsync(Member silo)
    {
        Task lasting = AwaitTakeOverAsync(silo, TakeOverTime);
        if (ensemble.Store is { } store)
        {
            Cut(silo.Id, store.Host);
        }
        else if (!await silo.DelayDiskAsync(delayMs: 600_000, lasting) && silo.IsRunning && silo.OwnEnds == 0)
        {
            throw new LabException($"strace could not hold up the disk of silo {silo.Id}.");
        }

        await lasting;
    }

    // It starts again at once, so that it meets the sessions and holders of its former self.
    private Task WipeAsync(Member silo)
    {
        ensemble.Wipe(silo);
        return Task.CompletedTask;
    }

    private async Task<string> LeadWithWrongClockAsync(Dice dice)
    {
        Member silo = ensemble.WithData.Except([Leader]).First();
        silo.End("TERM");
        silo.ClockAhead = TimeSpan.FromMinutes(3);
        await RestartAsync(silo);
        for (long begun = Run.Now; ensemble.Leader() is var leader && leader != silo; await Task.Delay(500))
        {
            if (Stopwatch.GetElapsedTime(begun) > 2 * options.Recovery)
            {
                throw new LivenessException($"silo {silo.Id} does not come to lead");
            }

            if (ensemble.Store is null)
            {
                grid.Command($"member transfer {silo.SiloId}");
            }
            else if (leader is not null)
            {
                // No command names an owner.
                leader.End("TERM");
                await RestartAsync(leader);
            }
        }

        // Each rival tries its lease several times.
        await Task.Delay(TimeSpan.FromSeconds(10));
        return $"silo {silo.Id} leads, and its clock is {silo.ClockAhead.TotalMinutes} minutes ahead";
    }

    // A new tree cannot know the old one's sessions, so the silos stay away until their holders have given up.
    private async Task<string> LoseAllDataAsync(Dice dice)
    {
        await Task.WhenAll(ensemble.Members.Select(silo => Task.Run(() => silo.End("TERM"))));
        ensemble.Holds.VoidLeases();
        ensemble.WipeAll();
        await Task.Delay(TimeSpan.FromSeconds(12));
        return "of all silos and the store";
    }

    private async Task RestartAsync(Member silo)
    {
        silo.Start();
        await Trial.AwaitAsync(
            () => Task.FromResult<string[]>(silo.Mode() is null ? [$"silo {silo.Id} does not serve"] : []),
            options.Recovery, "its start");
    }

    // This shows that each rival really waits, so that a holder which is wrong would be found out.
    private async Task RequireTakeOverAsync(Member silo)
    {
        if (await AwaitTakeOverAsync(silo, options.Recovery) is { Length: > 0 } kept)
        {
            throw new LivenessException($"silo {silo.Id} is away, but no rival got {string.Join(", ", kept)}");
        }
    }

    private async Task<string[]> AwaitTakeOverAsync(Member silo, TimeSpan limit)
    {
        long begun = Run.Now;
        while (ensemble.Holds.NotTakenOver(silo.Id, begun).Length > 0 && Stopwatch.GetElapsedTime(begun) < limit)
        {
            await Task.Delay(300);
        }

        await Task.Delay(_aftermath);
        return ensemble.Holds.NotTakenOver(silo.Id, begun);
    }

    private void Cut(int one, int other)
    {
        ensemble.Network.Cut(one, other);
        ensemble.Network.Cut(other, one);
    }
}
