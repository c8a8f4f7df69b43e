using System.Collections.Concurrent;
using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Chaos.Load;

/// <summary>Each silo of an application holds a lock of its own. A rival waits for it, and gives it back.</summary>
internal sealed class RivalLoad : ILoad
{
    private readonly ConcurrentDictionary<int, Fact> _newest = new();
    private readonly Run _run;
    private readonly Ensemble _ensemble;
    private int _grants;

    /// <summary>Make it before the silos start, so that it hears all.</summary>
    public RivalLoad(Run run, Ensemble ensemble)
    {
        (_run, _ensemble) = (run, ensemble);
        foreach (Member member in ensemble.Members)
        {
            member.Stated += fact =>
            {
                if (fact.Kind == Bystanders.Holding)
                {
                    _newest[fact.Silo] = fact;
                }
            };
        }
    }

    public string Summary => $"{_newest.Count} silos with a lock, which went to a rival {_grants} times";

    public Task PrepareAsync(CoordClient client) => Task.CompletedTask;

    public Task RunAsync(int actor) => Task.WhenAll(_ensemble.Members.Select(member => ContendAsync(member.Id)));

    // The application of 0.3.0 holds no locks.
    public IEnumerable<string> Lacking(long since) => _ensemble.Members
        .Where(member => !_newest.IsEmpty && (_newest.GetValueOrDefault(member.Id)?.Begun ?? 0) <= since)
        .Select(member => $"silo {member.Id} does not hold its lock");

    public Task FinishAsync(CoordClient client) => Task.CompletedTask;

    private Task ContendAsync(int silo) => _run.LiveAsync(async client =>
    {
        for (long own = 0; ; await Task.Delay(500, _run.Stop))
        {
            if (_newest.GetValueOrDefault(silo) is { } held && held.Token > own)
            {
                var mutex = new CoordLock(client, $"/holders/{held.Name}");
                await using CoordHandle handle = await mutex.AcquireAsync(cancellationToken: _run.Stop);
                own = handle.FencingToken;
                _ensemble.Bystanders.Add(new Fact(silo, Bystanders.RivalHolds, 0, Run.Now, held.Name, 0, own));
                Interlocked.Increment(ref _grants);
            }
        }
    });
}
