using System.Collections.Concurrent;
using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos.Load;

/// <summary>Follows the grain states, reminders, singleton and job of the application's silos.</summary>
internal sealed class DutyLoad : ILoad
{
    private const string Occurrences = "/occurrences";

    private readonly DutyHistory _history = new();
    private readonly ConcurrentDictionary<int, Fact> _censuses = new();
    private readonly Run _run;
    private readonly int[] _silos;

    /// <summary>Make it before the silos start, so that it hears all.</summary>
    public DutyLoad(Run run, Ensemble ensemble)
    {
        _run = run;
        _silos = [.. ensemble.Members.Select(member => member.Id)];
        foreach (Member member in ensemble.Members)
        {
            member.Stated += fact =>
            {
                if (fact.Kind == "census")
                {
                    _censuses[fact.Silo] = fact;
                }
                else if (!Bystanders.Concerns(fact) && !HoldHistory.Concerns(fact) && !WorkHistory.Concerns(fact))
                {
                    _history.Add(fact);
                }
            };
        }
    }

    public string Summary => _history.Summary;

    public Task PrepareAsync(CoordClient client) => client.EnsurePathAsync(Occurrences);

    public Task RunAsync(int actor) => _run.LiveAsync(async client =>
    {
        while (!_run.Stop.IsCancellationRequested)
        {
            await CollectAsync(client);
            await Task.Delay(2000, CancellationToken.None);
        }
    });

    // A silo that was declared dead may work on for seconds until it learns that. Only the others show it.
    public IEnumerable<string> Lacking(long since) => _history.Lacking(since, _silos).Concat(
        _censuses.Values.Where(census => census.Begun <= since || census.Value != _silos.Length)
            .Select(census => $"silo {census.Silo} last saw {census.Value} active silos"));

    public async Task FinishAsync(CoordClient client)
    {
        long now = Run.Now;
        await client.SyncAsync();
        await CollectAsync(client);
        _history.Check(now).ToList().ForEach(_run.Report);
    }

    // The znodes are deleted, so that the tree does not grow.
    private async Task CollectAsync(CoordClient client)
    {
        foreach (string name in (await client.GetChildrenAsync(Occurrences)).Names)
        {
            _history.Recorded(name);
            await client.TryDeleteAsync($"{Occurrences}/{name}");
        }
    }
}
