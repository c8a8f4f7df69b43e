using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace ChaosApplication;

/// <summary>
/// Plain singletons, which each process pauses, resumes and gives away by standby all the time. They have a host of
/// their own on the process's session, so that standby leaves the process's other work alone.
/// </summary>
public static class Steered
{
    private const string Ledger = "ledger";
    private const string Tenants = "plain";

    /// <summary>Runs until the process stops, and holds that stop up until the singletons have ended.</summary>
    /// <param name="outer">The services of the process's own host.</param>
    /// <param name="hasLedger">Whether it has the singleton that counts in its state.</param>
    /// <param name="hasTenants">Whether it has the keys that report to the witness.</param>
    public static async Task RunAsync(IServiceProvider outer, bool hasLedger, bool hasTenants)
    {
        CancellationToken stopping = outer.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection();
        builder.Services.AddSingleton(outer.GetRequiredService<CoordDataSource>())
            .AddSingleton<IHostLifetime, WithoutSignals>();
        if (hasLedger)
        {
            builder.Services.AddCoordSingleton<Counting>(Ledger, static one => one.Application = "chaos");
        }

        if (hasTenants)
        {
            builder.Services.AddCoordSingletonByKey<Holding>(Tenants, static one => one.Application = "chaos");
        }

        using IHost host = builder.Build();
        await host.StartAsync(stopping);
        using CancellationTokenRegistration stop =
            stopping.Register(() => host.StopAsync(TimeSpan.FromSeconds(5)).Wait());
        CoordSingletons singletons = host.Services.GetRequiredService<CoordSingletons>();
        await Task.WhenAll(
            SteerAsync(singletons, builder.Configuration, hasLedger, stopping),
            !hasTenants ? Task.CompletedTask : KeyedWork.ChangeAsync(
                Tenants, key => singletons.AddAsync(Tenants, key, stopping),
                key => singletons.RemoveAsync(Tenants, key, keepState: Random.Shared.Next(2) == 0, stopping),
                stopping));
    }

    // Each round ends with a resume, so a pause that a killed process has left does not last.
    private static async Task SteerAsync(
        CoordSingletons singletons, IConfigurationRoot settings, bool hasLedger, CancellationToken stopping)
    {
        while (true)
        {
            await Task.Delay(Random.Shared.Next(2000, 8000), stopping);
            bool pauses = Random.Shared.Next(2) == 0;
            (string name, string key) = hasLedger && Random.Shared.Next(2) == 0
                ? (Ledger, "0")
                : (Tenants, $"lasting-{Tenants}-{Random.Shared.Next(KeyedWork.Keys)}");
            SetStandby(!pauses);
            await TryAsync(pauses ? singletons.PauseAsync(name, key, stopping) : Task.CompletedTask);
            await Task.Delay(Random.Shared.Next(500), stopping);
            SetStandby(false);
            await TryAsync(ResumeAllAsync());
        }

        void SetStandby(bool isOn)
        {
            settings["Coord:Standby"] = $"{isOn}";
            settings.Reload();
        }

        async Task ResumeAllAsync()
        {
            if (hasLedger)
            {
                await singletons.ResumeAsync(Ledger, stopping);
            }

            foreach (CoordSingletonStatus key in await singletons.ListKeysAsync(Tenants, stopping))
            {
                await (key.IsPaused ? singletons.ResumeAsync(Tenants, key.Key!, stopping) : Task.CompletedTask);
            }
        }
    }

    private static async Task TryAsync(Task order)
    {
        try
        {
            await order;
        }
        catch (KeyNotFoundException)
        {
            // No process has the keys, or has added this one yet.
        }
        catch (Exception e)
        {
            Console.WriteLine($"an order failed with {e.GetType().Name}: {e.Message}");
        }
    }

    public sealed class Counting : ICoordSingleton
    {
        public async Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken)
        {
            for (long count = run.GetState<long>() + 1; ; count++, await Task.Delay(200, cancellationToken))
            {
                long begun = Stopwatch.GetTimestamp();
                await run.WriteStateAsync(count, cancellationToken);
                Facts.Print("plain-singleton", begun, Ledger, count, run.FencingToken);
            }
        }
    }

    public sealed class Holding : ICoordSingleton
    {
        public Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken) =>
            new Role(run.Key!, IsRival: false).HoldOnThreadAsync(run.FencingToken, cancellationToken);
    }

    // The process's own host answers the signals.
    private sealed class WithoutSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
