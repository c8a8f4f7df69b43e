using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Jute;
using Orleans.Coord.Recipes;
using Orleans.Metadata;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Clustering;

/// <summary>What <c>AddCoordSingleton</c> was called with. The key is null if keys are added at run time.</summary>
internal sealed record AddedSingleton(Type Class, string? Key, string? Application);

/// <summary>
/// A silo's part in keeping the singletons at work. Once the application has started, the silo joins the hosts, and
/// gets its share of the singletons. When it stops, it ends their work first, while its session can still release the
/// locks.
/// </summary>
internal sealed class SingletonKeeper : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    // A silo must also start while the servers are away.
    private static readonly TimeSpan LongestStart = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<Task, bool> _running = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<GrainId, (SingletonTerm Term, SingletonWatch Watch)> _active = [];
    private readonly Dictionary<string, SingletonClass> _classes;
    private readonly IGrainFactory _factory;
    private readonly IHostApplicationLifetime _lifetime;
    private readonly string _hostsPath;

    public SingletonKeeper(
        IEnumerable<AddedSingleton> added, GrainTypeResolver types, IGrainFactory factory, ILocalSiloDetails silo,
        IHostApplicationLifetime lifetime, IServiceProvider services, ILogger<SingletonKeeper> log)
    {
        (_factory, _lifetime, Log) = (factory, lifetime, log);
        Silo = silo.SiloAddress.ToParsableString();
        Stopping = _stop.Token;
        Source = services.GetApplicationSource("AddCoordSingleton");
        Acl = Source.Options.AclOfStates();
        Causes = new(Clock);
        ClusterOptions cluster = services.GetRequiredService<IOptions<ClusterOptions>>().Value;
        Paths = SingletonPaths.Of(cluster.ServiceId);

        // Two clusters of one service share the locks, but a grain cannot move from one to the other.
        _hostsPath = $"{Paths.Hosts}/{ZnodeName.From(cluster.ClusterId)}";

        // Applications that have not named their service all have one of Orleans' two defaults.
        string application = cluster.ServiceId is ClusterOptions.DefaultServiceId or "dev"
            ? WorkOwner.Program
            : cluster.ServiceId;
        _classes = added.GroupBy(static one => one.Class)
            .Select(calls => Checked([.. calls], types.GetGrainType(calls.Key).ToString()!, application, services))
            .ToDictionary(static one => one.Name);
    }

    /// <summary>The application's sessions, which claim no reserve.</summary>
    public CoordDataSource Source { get; }

    public TimeProvider Clock => Source.Options.TimeProvider;

    public SingletonPaths Paths { get; }

    /// <summary>Who may use the states.</summary>
    public IReadOnlyList<Acl> Acl { get; }

    /// <summary>This silo's name among the hosts, and in the locks.</summary>
    public string Silo { get; }

    public ILogger Log { get; }

    public CauseLog Causes { get; }

    /// <summary>Cancelled when the silo begins to stop.</summary>
    public CancellationToken Stopping { get; }

    /// <summary>
    /// Whether this silo runs more than one singleton. If not, a move would interrupt the work and even out nothing.
    /// </summary>
    public bool RunsSeveral
    {
        get
        {
            lock (_gate)
            {
                return _active.Count > 1;
            }
        }
    }

    /// <summary>Notes the newest term of an activation on this silo.</summary>
    public void Began(GrainId grain, SingletonTerm term, SingletonWatch watch)
    {
        lock (_gate)
        {
            _active[grain] = (term, watch);
            if (_active.Count == 2)
            {
                // The other one may have stayed only because it was alone.
                _active.Values.ToList().ForEach(static one => one.Watch.Signal());
            }
        }
    }

    public void Deactivated(GrainId grain)
    {
        lock (_gate)
        {
            _active.Remove(grain);
        }
    }

    /// <summary>The class with that grain type; null if this silo has not added it.</summary>
    public SingletonClass? ClassOf(string name) => _classes.GetValueOrDefault(name);

    /// <summary>Makes the silo's stop wait for a task that ends with <see cref="Stopping"/>.</summary>
    public void Track(Task task)
    {
        _running[task] = true;
        _ = task.ContinueWith(ended => _running.TryRemove(ended, out _), TaskScheduler.Default);
    }

    /// <summary>Makes a singleton ask for its lock. If it has no activation, Orleans makes one on that silo.</summary>
    public async Task WakeAsync(GrainId grain, string silo)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, SiloAddress.FromParsableString(silo));
        await _factory.GetGrain<ISingletonGrain>(grain).WakeAsync().ConfigureAwait(false);
    }

    // Stages stop in reverse, so the singletons hand over while all else in this silo still works.
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SingletonKeeper), ServiceLifecycleStage.Active + 1, StartAsync, StopAsync);

    // A silo that is disposed without a stop must end the work too.
    public void Dispose() => Cancel();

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

    private SingletonClass Checked(AddedSingleton[] calls, string name, string application, IServiceProvider services)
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
        return new(this, name, keys, named ?? application);
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        Task<Exception?> claimed = Task.Run(ClaimAsync, CancellationToken.None);
        await ((Task)claimed).WaitAsync(LongestStart, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (claimed is { IsCompletedSuccessfully: true, Result: { } refusal })
        {
            throw refusal;
        }

        Track(Task.Run(() => PlanAsync(claimed), CancellationToken.None));
    }

    private async Task StopAsync(CancellationToken limit)
    {
        Cancel();
        await Task.WhenAll(_running.Keys).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Cancel()
    {
        // A term that begins after the first line sees the stop by itself.
        _ = _stop.CancelAsync();
        CancellationTokenSource[] terms;
        lock (_gate)
        {
            terms = [.. _active.Values.Select(static one => one.Term.Stop)];
        }

        _ = TokenThreads.CancelAsync(terms);
    }

    // Returns the refusal if another application has one of the names.
    private async Task<Exception?> ClaimAsync()
    {
        foreach (SingletonClass one in _classes.Values)
        {
            while (true)
            {
                try
                {
                    await one.ClaimAsync().WaitAsync(Stopping).ConfigureAwait(false);
                    break;
                }
                catch (CoordException e)
                {
                    one.LogNoLock(one.Name, e);
                    await Task.Delay(Refusals.Pause, Clock, Stopping).ConfigureAwait(false);
                }
                catch (InvalidOperationException e) when (e is not ObjectDisposedException)
                {
                    return e;
                }
            }
        }

        return null;
    }

    private async Task PlanAsync(Task<Exception?> claimed)
    {
        if (await claimed.ConfigureAwait(false) is { } refusal)
        {
            SingletonLog.Refused(Log, refusal);
            _lifetime.StopApplication();
            return;
        }

        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration start = _lifetime.ApplicationStarted.Register(started.SetResult);
        await started.Task.WaitAsync(Stopping).ConfigureAwait(false);
        WorkKind[] kinds = [.. _classes.Values.SelectMany(static one => one.Kinds)];
        CoordDataSource withReserve = Source.UsingReserve(ReserveLevel.Cluster, _hostsPath);
        await new WorkPlanner(withReserve, _hostsPath, Silo, kinds, Log).RunAsync(Stopping).ConfigureAwait(false);
    }
}
