using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Holder;

/// <summary>Holders in Orleans: a client with a session over grains, and a silo with a singleton and a job.</summary>
internal static class Hosts
{
    public static async Task RunClientAsync(string members, string key, string options, TimeSpan timeout, string name)
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.Services.AddCoordGrainClient(
            coord => (coord.ConnectionString, coord.SessionTimeout) = (options, timeout));
        builder.UseOrleansClient(client => client.UseCoordCluster(members, key));
        using IHost host = builder.Build();
        await host.StartAsync();
        await Contender.RunAsync(host.Services.GetRequiredService<CoordDataSource>(), name, TimeSpan.Zero);
    }

    /// <summary>If the two ports differ, a proxy must lead from the first to the second.</summary>
    public static async Task RunSiloAsync(
        string members, string key, string address, string? folder, int port, int listenPort)
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.UseOrleans(silo => silo
            .UseCoordCluster(cluster =>
            {
                (cluster.Members, cluster.KeyFile, cluster.DataDirectory) = (members, key, folder);
                cluster.Address = address;
            })
            .Configure<EndpointOptions>(endpoints =>
            {
                (endpoints.SiloPort, endpoints.GatewayPort) = (port, 0);
                endpoints.SiloListeningEndpoint = new IPEndPoint(IPAddress.Loopback, listenPort);
            })
            .AddCoordSingleton<Singleton>());
        builder.Services.AddCoordJob<Job>("* * * * * *");
        using IHost host = builder.Build();
        await host.StartAsync();
        Console.WriteLine("ready");
        await host.WaitForShutdownAsync();
    }

    private static HostApplicationBuilder NewBuilder()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        return builder;
    }
}

/// <summary>Holds its own lock and a grain's lock, and prints a beat every tenth of a second.</summary>
public sealed class Singleton : SingletonGrain
{
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        Contender.Say("held", "singleton", hold.FencingToken);
        await using CoordHandle own = await this.AcquireLockAsync("/locks/grain", lost);
        Contender.Say("held", "grain", own.FencingToken);
        while (!lost.IsCancellationRequested)
        {
            Contender.Say("beat", "singleton", hold.FencingToken);
            await Task.Delay(100, lost).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        Contender.Say("lost", "singleton", hold.FencingToken);
    }
}

internal sealed class Job : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Contender.Say("beat", "job", run.FencingToken);
        return Task.CompletedTask;
    }
}
