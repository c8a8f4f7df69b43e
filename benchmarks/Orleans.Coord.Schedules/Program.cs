// One scheduler of benchmarks/schedules, on PostgreSQL and with its defaults. It answers a line "COUNT SECONDS" with
// two numbers: how long it took to add so many daily schedules, and how long after their time the last one ran. They
// are all due in the first minute that begins at least SECONDS after the line.
using System.Globalization;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Schedules;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Logging.SetMinimumLevel(LogLevel.Error)
    .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
if (args is not [string kind, string database] || Schedulers.Add(builder, kind, database) is not { } schedule)
{
    Console.Error.WriteLine("usage: Orleans.Coord.Schedules coord|hangfire|quartz DATABASE");
    return 2;
}

using IHost host = builder.Build();
await host.StartAsync();
int[] line =
    Array.ConvertAll(Console.ReadLine()!.Split(' '), static word => int.Parse(word, CultureInfo.InvariantCulture));
DateTime begun = DateTime.UtcNow;
DateTime earliest = begun.AddSeconds(line[1]).AddMinutes(1);
DateTime due = earliest.AddTicks(-(earliest.Ticks % TimeSpan.TicksPerMinute));
Task ran = Work.Expect(line[0]);
await Parallel.ForAsync(
    0, line[0], new ParallelOptions { MaxDegreeOfParallelism = 16 },
    async (number, _) => await schedule(host.Services, $"tenant{number}", due));
if (DateTime.UtcNow > due)
{
    Console.Error.WriteLine($"{kind} has not added its schedules before their time. Give it a longer --lead.");
    return 1;
}

Console.WriteLine(FormattableString.Invariant($"{(DateTime.UtcNow - begun).TotalSeconds}"));
await ran;
Console.WriteLine(FormattableString.Invariant($"{(DateTime.UtcNow - due).TotalSeconds}"));
await host.WaitForShutdownAsync();
return 0;
