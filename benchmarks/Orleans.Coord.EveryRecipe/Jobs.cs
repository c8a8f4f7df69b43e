using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.InStore;

namespace Orleans.Coord.EveryRecipe;

/// <summary>Jobs that do nothing, and are always due.</summary>
internal sealed class Jobs(Cell cell) : ICoordJob
{
    /// <summary>Runs one of the hosts that have all jobs.</summary>
    public static async Task HostAsync(Cell cell, TimeProvider clock, CancellationToken end)
    {
        HostApplicationBuilder builder = Silos.NewHost();
        cell.AddClient(builder.Services.AddSingleton(clock).AddSingleton(new Jobs(cell)));
        for (int job = 0; job < cell.Size; job++)
        {
            builder.Services.AddCoordJob<Jobs>($"{cell.Path[1..]}-{job}", "* * * * * *");
        }

        await builder.Build().RunAsync(end);
    }

    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        cell.Done();
        return Task.CompletedTask;
    }

    /// <summary>The shortest schedule is a second. On this clock, a second passes in less time than a write.</summary>
    public sealed class FastClock : TimeProvider
    {
        private readonly DateTimeOffset _start = DateTimeOffset.UtcNow;
        private readonly Stopwatch _watch = Stopwatch.StartNew();

        public override DateTimeOffset GetUtcNow() => _start + (_watch.Elapsed * 100_000);
    }
}
