using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Lets a silo start while its log's store is away. Orleans' providers connect in a stage of the silo's start, and fail
/// it if they cannot. This gives the log's provider its stage as usual, but keeps a failure for another try.
/// </summary>
internal sealed class ProviderStart
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<ILifecycleObserver, Task> _starts = [];

    /// <summary>Takes over the start of a provider that was added before. The default one has other users.</summary>
    public void TakeOver(IServiceCollection services, string name)
    {
        for (int i = 0; i < services.Count && name != ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME; i++)
        {
            if (services[i] is { IsKeyedService: false, ImplementationFactory: { } create } added
                && added.ServiceType == typeof(ILifecycleParticipant<ISiloLifecycle>))
            {
                services[i] = new(added.ServiceType, all => Wrap(create(all), all), added.Lifetime);
            }
        }

        object Wrap(object participant, IServiceProvider all) =>
            participant is IGrainStorage && participant == all.GetKeyedService<IGrainStorage>(name)
                ? new Stages(this, (ILifecycleParticipant<ISiloLifecycle>)participant)
                : participant;
    }

    /// <summary>Starts the provider again if it has failed, and waits for it. One task at a time calls this.</summary>
    public async Task CompleteAsync()
    {
        foreach ((ILifecycleObserver provider, Task start) in _starts.ToArray())
        {
            await (start is { IsCompleted: true, IsCompletedSuccessfully: false } ? Begin(provider) : start);
        }
    }

    private Task Begin(ILifecycleObserver provider)
    {
        Task start = _starts[provider] = Task.Run(() => provider.OnStart(CancellationToken.None));
        start.Ignore();
        return start;
    }

    // Stands between the silo and the provider, and is each of them to the other.
    private sealed class Stages(ProviderStart starts, ILifecycleParticipant<ISiloLifecycle> provider)
        : ILifecycleParticipant<ISiloLifecycle>, ISiloLifecycle
    {
        private ISiloLifecycle? _silo;

        public int HighestCompletedStage => _silo!.HighestCompletedStage;

        public int LowestStoppedStage => _silo!.LowestStoppedStage;

        public void Participate(ISiloLifecycle lifecycle)
        {
            _silo = lifecycle;
            provider.Participate(this);
        }

        public IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer) => _silo!.Subscribe(
            observerName, stage,
            async cancelled => await starts.Begin(observer).WaitAsync(_patience, cancelled)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing),
            cancelled => starts._starts.GetValueOrDefault(observer) is { IsCompletedSuccessfully: true }
                ? observer.OnStop(cancelled)
                : Task.CompletedTask);
    }
}
