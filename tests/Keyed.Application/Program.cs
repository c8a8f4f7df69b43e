// A replica with AddCoordPostgres, a job, a job by key, a singleton and singletons by key. Each release records its
// tables with it, and each later one goes on with them. So its names and its state's fields must never change.
// Each line of its input is a command as a JSON array, and gets a line `answer JSON`.
using System.Text.Json;
using Keyed.Application;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
ConfigurationManager given = builder.Configuration;
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddSimpleConsole(console => console.SingleLine = true);
builder.AddCoordPostgres(given["connection"], coord =>
{
    (coord.Name, coord.Address, coord.Port) = ("Recorded", "127.0.0.1", given.GetValue<int>("port"));
    foreach (IConfigurationSection setting in given.GetSection("Coord").GetChildren())
    {
        coord.Settings[setting.Key] = setting.Value;
    }
});

// In 0.6.0 these grains ran in the call's own silo. The changelog's step gives them one with the call's name.
builder.UseOrleans(silo => silo
    .UseLocalhostClustering(given.GetValue<int>("siloPort"), gatewayPort: 0, serviceId: "Recorded")
    .AddCoordSingleton<Importer>()
    .AddCoordSingletonByKey<Poller>());
builder.Services.AddCoordJob<Work>("Report", "* * * * * *");
builder.Services.AddCoordJobByKey<Work>("Invoice", job => job.Retries = 0);
using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine("ready");

CoordJobs jobs = host.Services.GetRequiredService<CoordJobs>();
CoordSingletonKeys keys = host.Services.GetRequiredService<CoordSingletonKeys>();
while (await Console.In.ReadLineAsync() is { } line and not "stop")
{
    object? answer = JsonSerializer.Deserialize<string[]>(line) switch
    {
        ["schedule", string key, string schedule, string zone] =>
            await jobs.ScheduleAsync("Invoice", key, schedule, zone),
        ["run", string key] => await jobs.RunNowAsync("Invoice", key),
        ["pause"] => await jobs.PauseAsync("Report"),
        ["pause", string key] => await jobs.PauseAsync("Invoice", key),
        ["resume"] => await jobs.ResumeAsync("Report"),
        ["resume", string key] => await jobs.ResumeAsync("Invoice", key),
        ["status"] => await jobs.GetAsync("Report"),
        ["status", string key] => await jobs.GetAsync("Invoice", key),
        ["add", string key] => await keys.AddAsync("poller", key),
        ["remove", string key] => await keys.RemoveAsync("poller", key, keepState: true),
        ["pollers"] => await keys.ListAsync("poller"),
        _ => throw new FormatException($"This is not a command: {line}"),
    };
    Console.WriteLine($"answer {JsonSerializer.Serialize(answer)}");
}

await host.StopAsync();
