using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

/// <summary>
/// Who holds what. Each holder has a session of its own, so that no other traffic hides what becomes of it. Each talks
/// to one silo only, so that it cannot leave a silo that deceives it.
/// </summary>
public static class Holders
{
    private const string SharedSession = "inside-shared";
    private const int FirstSiloPort = 21111;

    private static readonly Habit[] _habits = Enum.GetValues<Habit>();

    /// <summary>Adds singletons and a job that all silos of the application want, and a job of this silo.</summary>
    public static void AddInside(ISiloBuilder silo, string number)
    {
        AddSingleton(silo, "inside-singleton").AddCoordSingletonByKey<TenantSingleton>();
        AddJob(silo.Services, new Role($"inside-job@{number}", IsRival: false));
        silo.Services.AddCoordJob<SteadyJob>("steady-inside", SteadyJob.Schedule);
    }

    /// <summary>Holds a lock with the session that all parts of a silo share.</summary>
    public static Task RunWithSharedSessionAsync(CoordDataSource source, string silo, CancellationToken stopping) =>
        SessionHolder.RunAsync(source, new($"{SharedSession}@{silo}", IsRival: false), "lock", Habit.Idle, stopping);

    /// <summary>Holds locks inside a silo, with further sessions that are made just like its shared one.</summary>
    public static Task RunInsideAsync(
        IServiceCollection registered, IServiceProvider services, string silo, CancellationToken stopping)
        => Task.WhenAll(_habits.Select(habit => SessionHolder.RunAsync(
            NewSource(registered, services), new(SessionHolder.NameOf("inside", "lock", habit, silo), IsRival: false),
            "lock", habit, stopping)).Append(KeyedWork.ChangeSingletonsAsync(services, stopping))
            .Append(SessionHolder.RunOnThreadAsync(
                services.GetRequiredService<CoordDataSource>(), new($"inside-thread@{silo}", IsRival: false),
                stopping)));

    /// <summary>Holds many idle locks inside a silo, each with such a session.</summary>
    public static Task RunCrowdAsync(
        IServiceCollection registered, IServiceProvider services, string silo, int count, CancellationToken stopping)
        => Task.WhenAll(Enumerable.Range(1, count).Select(async number =>
        {
            CoordDataSource source = NewSource(registered, services);
            await source.WatchAsync(stopping).FirstAsync(stopping);
            CoordHandle hold =
                await source.CreateLock($"/crowd/{silo}-{number}").AcquireAsync(cancellationToken: stopping);
            Console.WriteLine("one of the crowd holds its lock");
            hold.HandleLostToken.Register(() => Console.WriteLine("one of the crowd has lost its lock"));
        }));

    /// <summary>Runs the holders on the silos' ports, and all rivals, until the process is killed.</summary>
    /// <param name="servers">The ports of the silos 1, 2 and so on.</param>
    /// <param name="silosWithHolders">How many silos have holders inside.</param>
    public static Task RunOutsideAsync(string[] servers, int silosWithHolders) => Task.WhenAll(
    [
        .. Enumerable.Range(1, servers.Length).SelectMany(silo => AtPortOf(silo, servers)),
        .. Enumerable.Range(1, servers.Length).Select(silo => RunSingletonAsync(silo, servers)),
        .. Enumerable.Range(1, silosWithHolders).SelectMany(silo => RivalsOfInside(silo, servers)),
    ]);

    /// <summary>Runs an application without Orleans until it is told to stop. It has one host for each silo.</summary>
    public static Task RunWorkerAsync(string[] servers, IConfiguration given) =>
        Task.WhenAll(servers.Select(async (own, index) =>
        {
            HostApplicationBuilder builder = NewHost(own);
            AddJob(builder.Services, new Role($"worker-job@{index + 1}", IsRival: false));
            builder.Services.AddCoordJob<SteadyJob>("steady-worker", SteadyJob.Schedule);
            builder.Services.AddCoordJobByKey<TenantJob>(KeyedWork.Name);
            builder.Services.AddFailingStart(given);
            using IHost host = builder.Build();
            await host.StartAsync();
            CancellationToken stopping =
                host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
            _ = KeyedWork.ChangeJobsAsync(host.Services, stopping);
            _ = Steered.RunAsync(host.Services, hasLedger: false, hasTenants: true);
            _ = SessionHolder.RunOnThreadAsync(
                host.Services.GetRequiredService<CoordDataSource>(), new($"worker-thread@{index + 1}", IsRival: false),
                stopping);
            await host.WaitForShutdownAsync();
        }));

    private static CoordDataSource NewSource(IServiceCollection registered, IServiceProvider services) =>
        (CoordDataSource)registered.Last(one => one.ServiceType == typeof(CoordDataSource) && !one.IsKeyedService)
            .ImplementationFactory!(services);

    private static string OthersThan(int silo, string[] servers) =>
        string.Join(',', servers.Where((_, index) => index != silo - 1));

    private static IEnumerable<Task> AtPortOf(int silo, string[] servers)
    {
        (string own, string others) = (servers[silo - 1], OthersThan(silo, servers));
        CoordDataSource ofRivals = CoordDataSource.Create(others);
        foreach (bool isRival in (bool[])[false, true])
        {
            foreach ((string recipe, Habit habit) in SessionHolder.Recipes.SelectMany(_ => _habits, (a, b) => (a, b)))
            {
                var role = new Role(SessionHolder.NameOf("sdk", recipe, habit, $"{silo}"), isRival);
                yield return SessionHolder.RunAsync(Source(), role, recipe, habit, CancellationToken.None);
            }

            // The short lease ends during a fault. The long one would end only by a wrong clock.
            yield return LeaseHolder.RunAsync(Source(), new($"lease-short@{silo}", isRival), TimeSpan.FromSeconds(10));
            yield return LeaseHolder.RunAsync(Source(), new($"lease-long@{silo}", isRival), TimeSpan.FromSeconds(
                isRival ? 10 : 120));

            CoordDataSource Source() => isRival ? ofRivals : CoordDataSource.Create(own);
        }

        yield return SessionHolder.RunOnThreadAsync(ofRivals, new($"worker-thread@{silo}", IsRival: true), default);
        yield return RunRivalJobAsync($"worker-job@{silo}", others);
    }

    private static IEnumerable<Task> RivalsOfInside(int silo, string[] servers)
    {
        CoordDataSource source = CoordDataSource.Create(OthersThan(silo, servers));
        return _habits.Select(habit => SessionHolder.NameOf("inside", "lock", habit, $"{silo}"))
            .Append($"{SharedSession}@{silo}").Append($"inside-thread@{silo}")
            .Select(name => SessionHolder.RunAsync(source, new(name, IsRival: true), "lock", Habit.Idle, default))
            .Append(RunRivalJobAsync($"inside-job@{silo}", OthersThan(silo, servers)));
    }

    private static Task RunRivalJobAsync(string name, string servers)
    {
        HostApplicationBuilder builder = NewHost(servers);
        AddJob(builder.Services, new Role(name, IsRival: true));
        return builder.Build().RunAsync();
    }

    private static void AddJob(IServiceCollection services, Role role)
    {
        role.Announce();
        services.AddSingleton(new JobRole(role))
            .AddCoordJob<LongJob>(role.Name, "* * * * * *", static job => job.Application = "chaos");
    }

    // The holder is an Orleans cluster of its own. The rival waits at its lock, as a second activation does.
    private static Task RunSingletonAsync(int silo, string[] servers)
    {
        string name = $"singleton@{silo}";
        HostApplicationBuilder builder = NewHost(servers[silo - 1]);
        builder.UseOrleans(host => AddSingleton(
            host.UseLocalhostClustering(FirstSiloPort + silo, gatewayPort: 0, serviceId: "outside"), name));
        var rival = new Role(name, IsRival: true)
        {
            Path = $"/orleans/outside/singletons/{Uri.EscapeDataString($"idle/{name}")}/lock",
        };
        return Task.WhenAll(
            builder.Build().RunAsync(),
            SessionHolder.RunOnThreadAsync(CoordDataSource.Create(OthersThan(silo, servers)), rival, default));
    }

    private static ISiloBuilder AddSingleton(ISiloBuilder silo, string name)
    {
        new Role(name, IsRival: false).Announce();
        return silo.AddCoordSingleton<IdleSingleton>(name);
    }

    private static HostApplicationBuilder NewHost(string servers)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddCoordClient(client => client.ConnectionString = servers);
        return builder;
    }
}
