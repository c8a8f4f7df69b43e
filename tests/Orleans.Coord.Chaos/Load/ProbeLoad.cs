using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos.Load;

/// <summary>
/// Writes to one tree through each silo, with a session that knows no other. The other loads would move on from a silo
/// that has stopped serving it, and so hide that. A silo without a member of a namespace carries the connection.
/// </summary>
internal sealed class ProbeLoad(Run run, Ensemble ensemble, Grid grid, ServiceHistory history) : ILoad
{
    private const string Probe = "/chaos/probe";

    // One lucky write is no recovery. So many must pass in a row, in one session.
    private const int InARow = 5;

    private int _writes;

    public string Summary => $"{_writes} probes";

    public Task PrepareAsync(CoordClient client) => client.TryCreateAsync(Probe);

    public Task RunAsync(int actor) => Task.WhenAll(ensemble.WithData.Select(ProbeAsync));

    public IEnumerable<string> Lacking(long since) => history.Lacking(run.Tree, since);

    public Task FinishAsync(CoordClient client) => Task.CompletedTask;

    private Task ProbeAsync(Member member) =>
        (run with { ConnectionString = grid.AddressOf(run.Tree, member) }).LiveAsync(async client =>
        {
            Queue<long> begins = [];
            while (!run.Stop.IsCancellationRequested)
            {
                await Task.Delay(500, CancellationToken.None);
                begins.Enqueue(Run.Now);
                await client.SetAsync(Probe, default);
                history.Wrote(run.Tree, member.Id, begins.Count < InARow ? 0 : begins.Dequeue(), Run.Now);
                Interlocked.Increment(ref _writes);
            }
        });
}
