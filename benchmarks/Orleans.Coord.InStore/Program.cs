// One process of benchmarks/in-store or benchmarks/against. It answers each line of its input with a number:
//   hold                    takes a lock and keeps it, so that it has a session
//   owns                    1 if this silo owns the log in the store
//   calls KIND CALLERS S    the calls that were made in so many seconds
//   grants COUNT            takes so many locks, one after the other
//   pause SECONDS           the longest time without a lock
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.InStore;
using Orleans.Coord.Recipes;
using static Orleans.Coord.InStore.Silos;

HostApplicationBuilder builder = NewHost();
if (!TryAdd(builder, args))
{
    Console.Error.WriteLine($"usage: {Usage}");
    return 2;
}

using IHost host = builder.Build();
await host.StartAsync();
_ = host.WaitForShutdownAsync().ContinueWith(static _ => Environment.Exit(0), TaskScheduler.Default);
if (args is ["store", _, _, _, not "0"])
{
    // For benchmarks/locks, whose callers use the port.
    await Task.Delay(Timeout.Infinite);
}

var callers = new Callers(LockOf);
await using var calls = new Calls(host.Services);
while (Console.ReadLine() is { } line)
{
    double answer = line.Split(' ') switch
    {
        ["hold"] => await HoldAsync(),
        ["owns"] => await OwnsAsync(host) ? 1 : 0,
        ["calls", string kind, string count, string seconds] => await calls.CountAsync(
            kind, Number(count), TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture))),
        ["grants", string count] => await callers.GrantAsync(Number(count)),
        ["pause", string seconds] => await callers.LongestPauseAsync(TimeSpan.FromSeconds(Number(seconds))),
        _ => throw new FormatException($"There is no command '{line}'."),
    };
    Console.WriteLine(answer.ToString(CultureInfo.InvariantCulture));
}

return 0;

Acquire LockOf(string name)
{
    CoordLock mutex = host.Services.GetRequiredService<CoordDataSource>().CreateLock($"/locks/{name}");
    return async () => await mutex.AcquireAsync();
}

async Task<int> HoldAsync()
{
    // This waits for the first connection, which a lock does only for a few seconds.
    await host.Services.GetRequiredService<CoordDataSource>().WatchAsync().FirstAsync();
    await LockOf($"held-{Environment.ProcessId}")();
    return 1;
}
