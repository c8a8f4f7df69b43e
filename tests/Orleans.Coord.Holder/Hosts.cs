using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;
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

    /// <summary>
    /// If the two ports differ, a proxy must lead from the first to the second. Settings come from the environment, as
    /// <c>Settings__NAME</c>. With <c>OwnTls=true</c>, the application calls <c>UseTls</c> too. With
    /// <c>Singleton=false</c>, it lacks the singleton. A number on the standard input blocks the thread pool for so
    /// many seconds.
    /// </summary>
    public static async Task RunSiloAsync(
        string members, string key, string address, string? folder, int port, int listenPort)
    {
        HostApplicationBuilder builder = NewBuilder();
        if (builder.Configuration["OwnTls"] == "true")
        {
            builder.UseOrleans(UseOwnTls);
        }

        builder.UseOrleans(silo => silo
            .UseCoordCluster(cluster =>
            {
                (cluster.Members, cluster.KeyFile, cluster.DataDirectory) = (members, key, folder);
                cluster.Address = address;
                foreach (IConfigurationSection setting in builder.Configuration.GetSection("Settings").GetChildren())
                {
                    cluster.Settings[setting.Key] = setting.Value;
                }
            })
            .Configure<EndpointOptions>(endpoints =>
            {
                (endpoints.SiloPort, endpoints.GatewayPort) = (port, 0);
                endpoints.SiloListeningEndpoint = port == listenPort ? null : new(IPAddress.Loopback, listenPort);
            }));
        if (builder.Configuration["Singleton"] == "false")
        {
            builder.Services.PostConfigure<GrainTypeOptions>(static types => types.Classes.Remove(typeof(Singleton)));
        }
        else
        {
            builder.UseOrleans(static silo => silo.AddCoordSingleton<Singleton>());
        }

        builder.Services.AddCoordJob<Job>("Job", "* * * * * *");
        using IHost host = builder.Build();
        await host.StartAsync();
        Console.WriteLine("ready");
        new Thread(BlockPoolOnRequest) { IsBackground = true }.Start();
        await host.WaitForShutdownAsync();
    }

    private static void UseOwnTls(ISiloBuilder silo)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        X509Certificate2 own = new CertificateRequest("CN=holder", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        silo.UseTls(own, static tls =>
        {
            tls.AllowAnyRemoteCertificate();
            tls.OnAuthenticateAsClient = static (_, dialling) => dialling.TargetHost = "holder";
        });
    }

    private static void BlockPoolOnRequest()
    {
        while (int.TryParse(Console.ReadLine(), CultureInfo.InvariantCulture, out int seconds))
        {
            ThreadPool.GetMaxThreads(out int most, out int ports);
            ThreadPool.GetMinThreads(out int least, out _);
            int threads = Math.Max(least, ThreadPool.ThreadCount);
            ThreadPool.SetMaxThreads(threads, ports);
            long endMs = Environment.TickCount64 + (seconds * 1000L);
            for (int blocked = 0; blocked < threads; blocked++)
            {
                ThreadPool.QueueUserWorkItem(_ => Thread.Sleep((int)Math.Max(0, endMs - Environment.TickCount64)));
            }

            Thread.Sleep(TimeSpan.FromSeconds(seconds));
            ThreadPool.SetMaxThreads(most, ports);
            Console.WriteLine("the pool runs again");
        }
    }

    private static HostApplicationBuilder NewBuilder()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        return builder;
    }
}

/// <summary>Holds its own lock and a grain's lock, and prints a beat every tenth of a second.</summary>
[GrainType("singleton")]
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
