using System.Text;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace ClusterDuties;

/// <summary>Leaves one znode for each second, exactly once, and sends a notice at most every ten seconds.</summary>
internal sealed class Tick(CoordDataSource coord) : ICoordJob
{
    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        long second = run.ScheduledFor.ToUnixTimeSeconds();
        Console.WriteLine($"tick {second}, token {run.FencingToken}");

        // Nobody releases this lease. It keeps the silos quiet for ten seconds, even if this one dies.
        CoordLease quiet = coord.CreateLease("/samples/quiet");
        if (await quiet.TryAcquireAsync(Environment.MachineName, TimeSpan.FromSeconds(10), cancellationToken)
            is { } lease)
        {
            Console.WriteLine($"notice until {lease.ExpiresAt.ToUnixTimeMilliseconds()}, token {lease.FencingToken}");
        }

        await coord.Current.EnsurePathAsync("/samples/ticks", cancellationToken);
        byte[] token = Encoding.UTF8.GetBytes($"{run.FencingToken}");
        await run.CompleteAsync(with => with.Create($"/samples/ticks/{second}", token), cancellationToken);
    }
}
