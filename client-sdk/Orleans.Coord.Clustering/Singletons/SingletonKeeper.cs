using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Metadata;

namespace Orleans.Coord.Clustering;

/// <summary>What <c>AddCoordSingleton</c> was called with. The key is null if keys are added at run time.</summary>
internal sealed record AddedSingleton(Type Class, string? Key, string? Application);

/// <summary>
/// A silo's part in keeping the singletons at work. Once the application has started, the silo joins the hosts, and
/// gets its share of the singletons. When it stops, it ends their work first, while its session can still release the
/// locks.
/// </summary>
internal sealed class SingletonKeeper : ILifecycleParticipant<ISiloLifecycle>, ISingletonHosts, IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, GrainSingletons> _classes;
    private readonly SingletonHost _host;
    private readonly IHostApplicationLifetime _lifetime;
    private Task _run = Task.CompletedTask;

    public SingletonKeeper(
        IEnumerable<AddedSingleton> added, GrainTypeResolver types, ILocalSiloDetails silo,
        IHostApplicationLifetime lifetime, IServiceProvider services, ILogger<SingletonKeeper> log)
    {
        _lifetime = lifetime;
        ClusterOptions cluster = services.GetRequiredService<IOptions<ClusterOptions>>().Value;

        // Two clusters of one service share the locks, but a grain cannot move from one to the other.
        _host = new(
            services.GetApplicationSource("AddCoordSingleton"), SingletonPaths.Of(cluster.ServiceId), cluster.ClusterId,
            silo.SiloAddress.ToParsableString(), services.GetRequiredService<WorkHost>(), log, _stop.Token);

        // Applications that have not named their service all have one of Orleans' two defaults.
        string? application = services.GetService<OwnTree>() is not null ? null
            : cluster.ServiceId is ClusterOptions.DefaultServiceId or "dev" ? WorkOwner.Program
            : cluster.ServiceId;
        _classes = added.GroupBy(static one => one.Class)
            .Select(calls => Checked([.. calls], types.GetGrainType(calls.Key).ToString()!, application, services))
            .ToDictionary(static one => one.Name);
        _host.Classes.AddRange(_classes.Values);
    }

    public IEnumerable<SingletonHost> Hosts => [_host];

    /// <summary>The class with that grain type; null if this silo has not added it.</summary>
    public GrainSingletons? ClassOf(string name) => _classes.GetValueOrDefault(name);

    // Stages stop in reverse, so the singletons hand over while all else in this silo still works.
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SingletonKeeper), ServiceLifecycleStage.Active + 1, StartAsync, StopAsync);

    // A silo that is disposed without a stop must end the work too.
    public void Dispose() => _ = TokenThreads.CancelAsync(_stop);

    // Orleans' serializer writes any type, but reads only those that it knows. That must show at the silo's start, and
    // not at the first hand-over.
    private static void CheckState(Type grain, IServiceProvider services)
    {
        for (Type? type = grain; type is not null; type = type.BaseType)
        {
            if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(SingletonGrain<>))
            {
                type.GetMethod(nameof(SingletonGrain<>.CheckState), BindingFlags.NonPublic | BindingFlags.Static)!
                    .CreateDelegate<Action<Type, IServiceProvider>>()(grain, services);
            }
        }
    }

    private GrainSingletons Checked(AddedSingleton[] calls, string name, string? application, IServiceProvider services)
    {
        Type grain = calls[0].Class;
        if (!grain.GetCustomAttributes(inherit: false).OfType<IGrainTypeProviderAttribute>().Any())
        {
            throw new InvalidOperationException(
                $"The singleton {grain.Name} needs a name that outlives its class. Give the class the attribute "
                + $"[GrainType(\"{name}\")]. With that name it keeps the lock and the state that it has had so far.");
        }

        string[] keys = [.. calls.Select(static call => call.Key).OfType<string>().Distinct()];
        if (keys.Length > 0 && Array.Exists(calls, static call => call.Key is null))
        {
            throw new InvalidOperationException(
                $"The singleton {grain.Name} has fixed keys and keys that are added at run time. Remove its calls of "
                + "AddCoordSingleton, and add those keys with CoordSingletonKeys. They keep their states.");
        }

        CheckState(grain, services);
        string? named = calls.Select(static call => call.Application).LastOrDefault(id => !string.IsNullOrEmpty(id));
        return new(_host, grain, name, keys, named ?? application, services.GetRequiredService<IGrainFactory>());
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        if (HostTool.IsRunning)
        {
            return;
        }

        Task claimed = Task.Run(_host.ClaimAsync, CancellationToken.None);
        await claimed.WaitAsync(WorkService.LongestStart, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (claimed.IsFaulted)
        {
            await claimed.ConfigureAwait(false);
        }

        _run = Task.Run(() => RunAsync(claimed), CancellationToken.None);
    }

    // A call may have begun a term before the loops have started, so the stop waits for their attempts too.
    private async Task StopAsync(CancellationToken limit)
    {
        _ = TokenThreads.CancelAsync(_stop);
        await Task.WhenAll(_classes.Values.Select(static one => one.Loop.RunAsync()).Append(_run)).WaitAsync(limit)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync(Task claimed)
    {
        try
        {
            await claimed.ConfigureAwait(false);
        }
        catch (InvalidOperationException e)
        {
            SingletonLog.Refused(_host.Log, e);
            _lifetime.StopApplication();
            return;
        }

        await _lifetime.WhenStartedAsync(_host.Stopping).ConfigureAwait(false);
        await _host.RunAsync().ConfigureAwait(false);
    }
}
