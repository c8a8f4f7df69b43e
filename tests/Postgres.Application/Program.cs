// A replica with the one call, a job and a lock. The suites windows.py and applications.py run it.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.AddCoordPostgres(args[0], coord => coord.Address = builder.Environment.IsDevelopment() ? null : "127.0.0.1");
builder.Services.AddCoordJob<Postgres.Application.Tick>("tick", "* * * * * *");
using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine("started");

CoordLock mutex = host.Services.GetRequiredService<CoordDataSource>().CreateLock("/lock");
CoordHandle hold = await mutex.AcquireAsync();
Console.WriteLine($"holds the lock, token {hold.FencingToken}");
await host.WaitForShutdownAsync();
await hold.DisposeAsync();

namespace Postgres.Application
{
    internal sealed class Tick : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
            Console.Out.WriteLineAsync("tick".AsMemory(), cancellationToken);
    }
}
