// Moves money in fenced transactions, and runs jobs that commit once. interop/faults/fencing.py runs it.
//
//     Fenced.Application DATABASE SERVERS|replica                      takes the orders below from its input
//     Fenced.Application DATABASE SERVERS|replica plain|keyed STEP     runs a job, and kills itself at that step
//
//     fenced|unfenced NAME LEVEL STEP    moves one coin under the lock NAME, and waits at that step
//     patient NAME LEVEL STEP            the same, fenced, without an idle time-out
//     go                                 lets all go on that wait
//     loop NAME LEVEL                    moves coins without end
using System.Data;
using Fenced.Application;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

// Holders block their threads while they wait at a step.
ThreadPool.SetMinThreads(64, 1);
HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
if (args[1] == "replica")
{
    builder.AddCoordPostgres(args[0], coord => coord.Address = "127.0.0.1");
}
else
{
    builder.Services.AddCoordClient(client =>
        (client.ConnectionString, client.SessionTimeout) = (args[1], TimeSpan.FromSeconds(4)));
}

await using NpgsqlDataSource database = new NpgsqlDataSourceBuilder(args[0]).UseLoggerFactory(new Steps()).Build();
builder.Services.AddScoped(_ => new Tick(database, deadlyStep: args[3]));
if (args is [_, _, "plain", _])
{
    builder.Services.AddCoordJob<Tick>("tick", Tick.Schedule, Tick.Configure);
}
else if (args is [_, _, "keyed", _])
{
    builder.Services.AddCoordJobByKey<Tick>("ticks", Tick.Configure);
}

using IHost host = builder.Build();
await host.StartAsync();
foreach (string key in args is [_, _, "keyed", _] ? ["ann", "bob", "eve"] : Array.Empty<string>())
{
    await host.Services.GetRequiredService<CoordJobs>().ScheduleAsync("ticks", key, Tick.Schedule);
}

Console.WriteLine("ready");
var transfers = new Transfers(host.Services.GetRequiredService<CoordDataSource>(), database);
while (Console.ReadLine() is { } line)
{
    _ = Task.Run(() => line.Split(' ') switch
    {
        ["go"] => transfers.GoAsync(),
        ["loop", var name, var level] => transfers.LoopAsync(name, Enum.Parse<IsolationLevel>(level)),
        [var kind, var name, var level, var step] =>
            transfers.MoveOnceAsync(name, Enum.Parse<IsolationLevel>(level), step, kind),
        _ => Console.Error.WriteLineAsync($"There is no such order: {line}"),
    });
}
