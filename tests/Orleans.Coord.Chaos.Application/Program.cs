// A silo of an application with UseCoordCluster. It uses grain states, a reminder, a singleton, a job and a lock, and
// prints each thing that was acknowledged. tests/Orleans.Coord.Chaos starts it, disturbs it, and checks what it prints.
// With outside=SERVERS it is no such silo, but runs the holders on the silos' ports. With worker=SERVERS it is an
// application without Orleans.
using System.Diagnostics;
using ChaosApplication;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;

IConfiguration arguments = new ConfigurationBuilder().AddCommandLine(args).Build();
if (arguments["outside"] is { } servers)
{
    await Holders.RunOutsideAsync(servers.Split(','), arguments.GetValue<int>("silos"));
    return;
}

using IDisposable? blocker = Mishaps.BlockPoolOnSignal(arguments);
if (arguments["worker"] is { } silos)
{
    await Holders.RunWorkerAsync(silos.Split(','), arguments);
    return;
}

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
ConfigurationManager given = builder.Configuration;
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Orleans.Coord", LogLevel.Information)
    .AddSimpleConsole(console => console.SingleLine = true);
builder.UseOrleans(silo => silo
    .UseCoordCluster(cluster =>
    {
        (cluster.Members, cluster.KeyFile, cluster.DataDirectory) = (given["members"]!, given["key"], given["data"]);
        cluster.Join = given.GetValue<bool>("join");
        cluster.ClientPort = cluster.DataDirectory is null ? null : 2181;
        foreach ((string name, string? value) in given.GetSection("set").AsEnumerable(makePathsRelative: true)
            .Where(setting => setting.Value is not null))
        {
            cluster.Settings[name] = value;
        }
    })
    .Configure<ReminderOptions>(reminders =>
    {
        // Orleans' defaults are minutes, and would decide how long a recovery takes.
        reminders.MinimumReminderPeriod = TimeSpan.FromSeconds(1);
        reminders.RefreshReminderListPeriod = TimeSpan.FromSeconds(10);
    })
    .Configure<CoordGrainStorageOptions>(storage => storage.DeleteStateOnClear = given.GetValue<bool>("soak"))
    .AddCoordSingleton<Importer>());
builder.Services.AddCoordJob<Tick>("Tick", "* * * * * *");
bool hasHolders = given.GetValue<bool>("holders");
if (hasHolders)
{
    builder.UseOrleans(silo => Holders.AddInside(silo, given["silo"]!));
}

builder.Services.AddFailingStart(given);
using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine("ready");
IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
_ = Holders.RunWithSharedSessionAsync(host.Services.GetRequiredService<CoordDataSource>(), given["silo"]!, stopping);
_ = hasHolders ? Holders.RunInsideAsync(builder.Services, host.Services, given["silo"]!, stopping) : null;
_ = Steered.RunAsync(host.Services, hasLedger: true, hasTenants: hasHolders);
_ = Census.RunAsync(host.Services.GetRequiredService<IClusterMembershipService>(), stopping);
for (int i = 0; i < 4; i++)
{
    string name = $"counter-{i}";
    _ = RepeatAsync(async begun =>
        Facts.Print("grain-state", begun, name, await grains.GetGrain<ICounter>(name).AddAsync()));
}

// Only in the first start, so that a reminder which was lost stays lost.
bool needsReminder = given.GetValue<bool>("first");
_ = RepeatAsync(async begun =>
{
    if (needsReminder)
    {
        string name = $"of-silo-{given["silo"]}";
        await grains.GetGrain<IAlarm>(name).SetAsync();
        Facts.Print("reminder-set", begun, name);
        needsReminder = false;
    }
});
if (given.GetValue<bool>("soak"))
{
    _ = RepeatAsync(async begun =>
    {
        await grains.GetGrain<IVisitor>(Random.Shared.NextInt64()).VisitAsync();
        Facts.Print("visitor", begun, "-");
    });

    // .NET lets old garbage lie for longer than a quarter of the soak, and it would look like a leak.
    _ = Task.Run(async () =>
    {
        for (; ; await Task.Delay(TimeSpan.FromSeconds(30), stopping))
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
    });
}

await host.WaitForShutdownAsync();

async Task RepeatAsync(Func<long, Task> call)
{
    for (; !stopping.IsCancellationRequested; await Task.Delay(300, CancellationToken.None))
    {
        try
        {
            await call(Stopwatch.GetTimestamp()).WaitAsync(TimeSpan.FromSeconds(5), CancellationToken.None);
        }
        catch (Exception e)
        {
            Console.WriteLine($"a call failed with {e.GetType().Name}: {e.Message.ReplaceLineEndings(" ")}");
        }
    }
}
