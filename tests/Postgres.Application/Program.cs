// A replica with the one call, a job and a lock. The first argument is its database, and the others are settings.
// A line on its input makes it print the size of its heap. With fatal=REASON, an Orleans of its own fails.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args[1..]);
string? address = builder.Environment.IsDevelopment() ? null : builder.Configuration["address"] ?? "127.0.0.1";
builder.AddCoordPostgres(args[0], coord => coord.Address = address);
builder.Services.AddCoordJob<Postgres.Application.Tick>("tick", "* * * * * *");
string? fatal = builder.Configuration["fatal"];
if (fatal is not null)
{
    builder.UseOrleans(static silo => silo.UseLocalhostClustering(gatewayPort: 0));
}

using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine("started");
if (fatal is not null)
{
    host.Services.GetRequiredService<IFatalErrorHandler>().OnFatalException(context: fatal);
}

new Thread(PrintHeaps) { IsBackground = true }.Start();

// The stop finds this holder, or this waiter, as careless code would leave it.
_ = HoldAsync(host.Services.GetRequiredService<CoordDataSource>());
await host.WaitForShutdownAsync();

static async Task HoldAsync(CoordDataSource source)
{
    await source.WatchAsync().FirstAsync();
    Console.WriteLine("has a session");
    CoordLock mutex = source.CreateLock("/lock");
    while (true)
    {
        await using CoordHandle hold = await mutex.AcquireAsync();
        Console.WriteLine($"holds the lock, token {hold.FencingToken}");
        hold.HandleLostToken.Register(static () => Console.WriteLine("lost the lock"));
        await Task.Delay(Timeout.Infinite, hold.HandleLostToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

static void PrintHeaps()
{
    while (Console.ReadLine() is not null)
    {
        Console.WriteLine($"heap {GC.GetTotalMemory(forceFullCollection: true)}");
    }
}

namespace Postgres.Application
{
    internal sealed class Tick : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
            Console.Out.WriteLineAsync("tick".AsMemory(), cancellationToken);
    }
}
