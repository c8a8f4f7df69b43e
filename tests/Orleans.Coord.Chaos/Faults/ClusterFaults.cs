using System.Diagnostics;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>Faults of Orleans' connections and of the default tree, and what an operator does to a cluster.</summary>
internal sealed class ClusterFaults(Options options, Ensemble ensemble, Grid grid, Run run)
{
    private const string Filler = "/chaos/filler";

    private int? _drained;
    private bool _hasDrainFailed;
    private int _tenants;

    public IEnumerable<Fault> OfSilos =>
    [
        new("dark-connection", dice => LoseConnectionAsync(dice, resets: false)),
        new("reset-connection", dice => LoseConnectionAsync(dice, resets: true)),
        new("freeze-while-connecting", FreezeWhileConnectingAsync),
        new("full-tree", FillTreeAsync),
        new("rolling-restart", RestartAllAsync),
    ];

    /// <summary>It is alone, because a group survives a lost disk only while the other members run.</summary>
    public Fault WipedDisk => new("wiped-disk", WipeAsync) { IsAlone = true };

    public IEnumerable<Fault> OfNamespaces =>
    [
        new("move", dice => Task.FromResult(Move(dice))),
        new("drain", dice => Task.FromResult(Drain(dice))),
        new("heal", HealAsync),
        new("lose-majority", LoseMajorityAsync),
    ];

    public IEnumerable<Fault> OfSoak => options.Namespaces.Count == 0
        ? [new("restart", RestartOneAsync)]
        : [new("restart", RestartOneAsync), new("tenant", HostTenantAsync)];

    /// <summary>Whether a client has filled the default tree, and not yet deleted that.</summary>
    public bool IsTreeFull { get; private set; }

    /// <summary>Whether a fault has left something that <see cref="CleanUpAsync"/> must remove.</summary>
    public bool NeedsCleanUp { get; private set; }

    private NamespaceNetwork Network => (NamespaceNetwork)ensemble.Network;

    /// <summary>Removes what the faults have left, once the cluster has shown that it can live with it.</summary>
    /// <exception cref="LivenessException">The cluster does not let us.</exception>
    public async Task CleanUpAsync()
    {
        Network.ForgetLosses();
        if (IsTreeFull)
        {
            using var limit = new CancellationTokenSource(options.Recovery);
            while (!await TryAsync(DeleteFillerAsync, limit.Token))
            {
                if (limit.IsCancellationRequested)
                {
                    throw new LivenessException("the full tree cannot be emptied");
                }
            }
        }

        // Beside another fault, the cluster may rightly have refused the drain.
        if (_drained is { } silo && grid.Command($"drain {silo} --undo") is { } failure
            && !(_hasDrainFailed && failure.Contains("is not drained", StringComparison.Ordinal)))
        {
            throw new LivenessException(failure);
        }

        (IsTreeFull, NeedsCleanUp, _drained) = (false, false, null);
    }

    private static async Task DeleteFillerAsync(CoordClient client, CancellationToken limit)
    {
        foreach (string name in (await client.GetChildrenAsync("/chaos", limit)).Names)
        {
            if ($"/chaos/{name}".StartsWith(Filler, StringComparison.Ordinal))
            {
                await client.TryDeleteAsync($"/chaos/{name}", cancellationToken: limit);
            }
        }
    }

    private async Task<string> LoseConnectionAsync(Dice dice, bool resets)
    {
        NeedsCleanUp = true;
        int port = dice.Below(4) == 0 ? NamespaceNetwork.PeerPort : NamespaceNetwork.SiloPort;
        if (Network.ConnectionsTo(port) is not { Count: > 0 } connections)
        {
            return $"there is no connection to port {port}";
        }

        // Two silos have usually one connection. If they have more, Orleans takes turns, so half of the time all go.
        Connection one = dice.Pick(connections);
        Connection[] lost = dice.Below(2) == 0 ? [one] : [.. connections.Where(
            other => other.Touches(one.Client) && other.Touches(one.Server))];
        Array.ForEach(lost, connection => Network.Lose(connection, resets));
        await dice.PauseAsync(1000, 3000);
        return string.Join<Connection>(", ", lost);
    }

    // The freeze is longer than Orleans waits for a new connection to open.
    private async Task<string> FreezeWhileConnectingAsync(Dice dice)
    {
        NeedsCleanUp = true;
        Member member = dice.Pick(ensemble.Members);
        foreach (Connection connection in Network.ConnectionsTo(NamespaceNetwork.SiloPort)
            .Where(one => one.Touches(member.Id)))
        {
            Network.Lose(connection, resets: true);
        }

        int total = 0;
        for (int i = 0; i < 2; i++)
        {
            await dice.PauseAsync(0, 100);
            member.Signal("STOP");
            total += await dice.PauseAsync(3000, 5000);
            member.Signal("CONT");
        }

        return $"member {member.Id}, twice, for {total} ms in all";
    }

    // A silo must be able to start, and namespaces must serve, while the tree stays full.
    private async Task<string> FillTreeAsync(Dice dice)
    {
        (IsTreeFull, NeedsCleanUp) = (true, true);
        int count = 0;
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await TryAsync(
            async (client, cancellation) =>
            {
                for (byte[] data = new byte[900_000]; ; count++)
                {
                    await client.CreateAsync(
                        Filler, data, CreateMode.PersistentSequential, cancellationToken: cancellation);
                }
            },
            limit.Token);
        Member member = dice.Pick(ensemble.Members);
        member.End(dice.Below(2) == 0 ? "KILL" : "TERM");
        return $"with {count} znodes, and member {member.Id} restarts";
    }

    // As Kubernetes does it. Beside another fault a silo may never get ready, and the rollout then stops.
    private async Task<string> RestartAllAsync(Dice dice)
    {
        foreach (Member member in dice.Shuffle(ensemble.WithData))
        {
            member.End("TERM");
            member.Start();
            for (long begun = Run.Now; !(await member.GetAsync("/readyz?exclude=space")).IsOk; await Task.Delay(200))
            {
                if (Stopwatch.GetElapsedTime(begun) > TimeSpan.FromSeconds(30))
                {
                    return $"stopped at member {member.Id}, which is not ready";
                }
            }
        }

        return "of all members";
    }

    private Member MemberOf(int silo) => ensemble.WithData.First(member => member.SiloId == silo);

    private async Task<string> WipeAsync(Dice dice)
    {
        Member member = dice.Pick(ensemble.WithData);
        int old = member.SiloId;
        ensemble.Wipe(member);
        await dice.PauseAsync(0, 5000);
        member.Start();
        return $"of member {member.Id}, whose id changes from {old} to {member.NewId}";
    }

    // Beside another fault, the command may well fail.
    private string Move(Dice dice)
    {
        string name = dice.Pick(options.Namespaces);
        int from = dice.Pick(grid.Homes[name]);
        return grid.Command($"namespace move {name} {from} --wait 20s") ?? $"{name} from silo {from}";
    }

    private string Drain(Dice dice)
    {
        (_drained, NeedsCleanUp) = (dice.Pick(ensemble.WithData).SiloId, true);
        string? failure = grid.Command($"drain {_drained} --wait 20s");
        _hasDrainFailed = failure is not null;
        return failure ?? $"silo {_drained}";
    }

    private async Task<string> HealAsync(Dice dice)
    {
        Member member = MemberOf(dice.Pick(grid.Homes[dice.Pick(options.Namespaces)]));
        member.End("KILL");
        int ms = await dice.PauseAsync(SiloCommand.HealAfterMs + 5000, SiloCommand.HealAfterMs + 15_000);
        await grid.LackingAsync();
        int left = grid.Homes.Values.Count(homes => homes.Contains(member.SiloId));
        return $"silo {member.Id} was gone for {ms} ms, and has {left} members left";
    }

    // Silos that do not vote in the default tree go first. If only they die, that tree is well, and health must still
    // notice the namespace.
    private async Task<string> LoseMajorityAsync(Dice dice)
    {
        string name = dice.Pick(options.Namespaces);
        int[] silos = [.. grid.Homes[name].OrderByDescending(silo => MemberOf(silo).Id).Take(2)];
        Array.ForEach(silos, silo => MemberOf(silo).End("KILL"));
        return $"of {name}, on silos {string.Join('+', silos)}, for {await dice.PauseAsync(20_000, 25_000)} ms";
    }

    // The silo returns before the others would take over its members, so that they all keep the same work.
    private async Task<string> RestartOneAsync(Dice dice)
    {
        await dice.PauseAsync(10_000, 30_000);
        Member member = dice.Pick([.. ensemble.Members.Skip(SoakLoad.Measured)]);
        string signal = dice.Below(2) == 0 ? "KILL" : "TERM";
        member.End(signal);
        return $"member {member.Id}, by {signal}";
    }

    private async Task<string> HostTenantAsync(Dice dice)
    {
        await dice.PauseAsync(10_000, 30_000);
        string name = $"tenant{++_tenants}";
        return (grid.Command($"namespace create {name} --wait 3m")
            ?? grid.Command($"create /hello world --namespace {name}")
            ?? grid.Command($"namespace delete {name} --yes")) is { } failure
            ? throw new LivenessException(failure)
            : $"{name} came and went";
    }

    private async Task<bool> TryAsync(Func<CoordClient, CancellationToken, Task> work, CancellationToken limit)
    {
        await using CoordClient client = run.Client();
        try
        {
            await work(client, limit);
            return true;
        }
        catch (Exception e) when (e is CoordException or OperationCanceledException)
        {
            return false;
        }
    }
}
