using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>Faults of the pooled connections to a database that is healthy itself.</summary>
internal sealed class PoolFaults(Ensemble ensemble, PostgresServer store)
{
    private readonly NamespaceNetwork _network = (NamespaceNetwork)ensemble.Network;

    public IEnumerable<Fault> All =>
    [
        new("dark-connections", DarkenAsync) { IsAlone = true },
        new("full-pool", FillAsync) { IsAlone = true },
        new("standby", VisitStandbyAsync) { IsAlone = true },
    ];

    // A firewall forgets all connections. In the end it remembers them, and old writes arrive.
    private async Task<string> DarkenAsync(Dice dice)
    {
        IReadOnlyList<Connection> connections = _network.ConnectionsTo(store.ClientPort);
        connections.ToList().ForEach(connection => _network.Lose(connection, resets: false));
        await RequireServiceAsync("the connections went dark");
        _network.ForgetLosses();
        return $"{connections.Count} of them";
    }

    private async Task<string> FillAsync(Dice dice)
    {
        Member[] silos = dice.Below(2) == 0 ? [.. ensemble.Members] : [ensemble.Leader() ?? ensemble.Members[0]];
        int seconds = 3 + dice.Below(13);
        Spare("a full pool");
        await Task.WhenAll(silos.Select(silo => silo.GetAsync($"/fill-pool/{seconds}")));
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        return $"of silo {string.Join(", ", silos.Select(silo => silo.Id))}, for {seconds} s";
    }

    private async Task<string> VisitStandbyAsync(Dice dice)
    {
        store.LeadToStandby();
        int ms = await dice.PauseAsync(2000, 4000);
        store.LeadToPrimary();
        await RequireServiceAsync("connections reached a standby");
        return $"new connections reach it for {ms} ms";
    }

    // The silos must get over it by themselves, while the bad connections are still there.
    private async Task RequireServiceAsync(string after)
    {
        Spare(after);

        // By then a silo without writes has stopped calling itself healthy.
        await Task.Delay(TimeSpan.FromSeconds(6));
        await Trial.AwaitAsync(
            () => Task.FromResult<string[]>([.. ensemble.Lacking()]), TimeSpan.FromSeconds(20), after);
    }

    // Holders on the ports have short sessions, so they may lose their locks.
    private void Spare(string fault) =>
        ensemble.Bystanders.Spare(ensemble.Members.Select(silo => silo.Id), Keeps.Process, fault, Run.Now);
}
