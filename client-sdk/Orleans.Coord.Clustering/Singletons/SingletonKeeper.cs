using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Jute;
using Orleans.Coord.Recipes;
using Orleans.Metadata;

namespace Orleans.Coord.Clustering;

/// <summary>What <c>AddCoordSingleton</c> was called with.</summary>
internal sealed record AddedSingleton(Type Class, string Key);

/// <summary>
/// Keeps the singletons active. Each silo watches their locks, and calls a grain while nobody holds its lock. Orleans
/// then finds the activation or makes one. When the silo stops, this ends the work of its own activations first, while
/// their sessions can still release the locks.
/// </summary>
internal sealed partial class SingletonKeeper : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    // A call to a dead silo is not answered until the cluster knows. The next call may find another silo before that.
    private static readonly TimeSpan CallPatience = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<Task, bool> _running = new();
    private readonly Dictionary<GrainId, SingletonBackoff> _grains;
    private readonly IClusterMembershipService _membership;
    private readonly IClusterManifestProvider _manifests;
    private readonly SiloAddress _self;
    private readonly IGrainFactory _factory;
    private readonly ILogger _log;
    private readonly string _root;
    private readonly string _silo;

    public SingletonKeeper(
        IEnumerable<AddedSingleton> added, GrainTypeResolver types, IGrainFactory factory, ILocalSiloDetails silo,
        IClusterMembershipService membership, IClusterManifestProvider manifests, IServiceProvider services,
        ILogger<SingletonKeeper> log)
    {
        (_membership, _manifests, _self) = (membership, manifests, silo.SiloAddress);
        (_factory, _log, _silo) = (factory, log, silo.SiloAddress.ToParsableString());
        _root = $"{services.GetServiceRoot()}/singletons";
        Source = services.GetApplicationSource("AddCoordSingleton");
        _grains = added.Select(one => GrainId.Create(types.GetGrainType(one.Class), one.Key)).Distinct()
            .ToDictionary(static grain => grain, _ => new SingletonBackoff(Source.Options.TimeProvider));
        Stopping = _stop.Token;
        foreach (AddedSingleton one in added)
        {
            CheckState(one.Class, services);
        }
    }

    public CoordDataSource Source { get; }

    /// <summary>Cancelled when the silo begins to stop.</summary>
    public CancellationToken Stopping { get; }

    public bool Keeps(GrainId grain) => _grains.ContainsKey(grain);

    public SingletonBackoff BackoffOf(GrainId grain) => _grains[grain];

    /// <summary>
    /// The silo that tries a singleton after this one; null if no other has its class. All silos see the same ring, so
    /// each gets its turn.
    /// </summary>
    public SiloAddress? NextSiloOf(GrainId grain) => _manifests.Current.Silos
        .Where(silo => !silo.Key.Equals(_self) && silo.Value.Grains.ContainsKey(grain.Type)
            && _membership.CurrentSnapshot.GetSiloStatus(silo.Key) == SiloStatus.Active)
        .Select(static silo => silo.Key)
        .OrderBy(silo => silo.CompareTo(_self) < 0).ThenBy(static silo => silo).FirstOrDefault();

    /// <summary>The znode with a singleton's state.</summary>
    public string PathOf(GrainId grain) => $"{_root}/{GrainNames.NameOf(grain)}";

    // The holder's guarded writes use this source too. So its state, which is the lock's parent, passes a full tree.
    public CoordElection ElectionOf(GrainId grain)
    {
        string path = $"{PathOf(grain)}/lock";
        return Source.UsingReserve(ReserveLevel.Cluster, path).CreateElection(path, _silo);
    }

    /// <summary>Makes the silo's stop wait for a task that ends with <see cref="Stopping"/>.</summary>
    public void Track(Task task)
    {
        _running[task] = true;
        _ = task.ContinueWith(ended => _running.TryRemove(ended, out _), TaskScheduler.Default);
    }

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(SingletonKeeper),
        // Stages stop in reverse, so the singletons hand over while all else in this silo still works.
        ServiceLifecycleStage.Active + 1,
        _ =>
        {
            foreach (GrainId grain in _grains.Keys)
            {
                Track(Task.Run(() => KeepAsync(grain), CancellationToken.None));
            }

            return Task.CompletedTask;
        },
        async limit =>
        {
            await _stop.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(_running.Keys).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        });

    // A silo that is disposed without a stop must end the loops too.
    public void Dispose() => _ = _stop.CancelAsync();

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

    private async Task KeepAsync(GrainId grain)
    {
        CoordElection election = ElectionOf(grain);
        string? logged = null;
        while (!Stopping.IsCancellationRequested)
        {
            try
            {
                await foreach (LockContender? holder in election.WatchLeaderAsync(Stopping).ConfigureAwait(false))
                {
                    if (holder is null)
                    {
                        await WakeAsync(grain).ConfigureAwait(false);
                        break;
                    }

                    logged = null;
                }
            }
            catch (Exception e) when (!Stopping.IsCancellationRequested)
            {
                LogNotWoken(e.GetType().Name == logged ? LogLevel.Debug : LogLevel.Warning, grain, e);
                logged = e.GetType().Name;
            }
            catch (Exception) when (Stopping.IsCancellationRequested)
            {
                return;
            }

            await Task.Delay(Pause, Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WakeAsync(GrainId grain)
    {
        Task call = _factory.GetGrain<ISingletonGrain>(grain).WakeAsync();
        call.Ignore();
        await call.WaitAsync(CallPatience, Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.IsCompleted)
        {
            await call.ConfigureAwait(false);
        }
    }

    [LoggerMessage(EventId = 644, Message = "Could not activate the singleton {Grain}. This silo keeps trying")]
    private partial void LogNotWoken(LogLevel level, GrainId grain, Exception error);
}
