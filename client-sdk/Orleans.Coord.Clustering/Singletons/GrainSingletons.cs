using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Client.Hosting;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Clustering;

/// <summary>The singleton grains of one class on this silo.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle")]
internal sealed class GrainSingletons(
    SingletonHost host, Type grain, string name, string[] fixedKeys, string? application, IGrainFactory factory)
    : SingletonClass(host, name, fixedKeys, application, starts: 64, host.Work.LogOf(grain))
{
    // Orleans has one activation, so a grain that waited in the line would wait for itself.
    public override bool WaitsInLine => false;

    /// <summary>Bounds the singletons that pause because they move away.</summary>
    public SemaphoreSlim Moves { get; } = new(16);

    /// <summary>Notes that an activation on this silo asks for its lock.</summary>
    /// <param name="key">The grain's key.</param>
    /// <param name="migrate">Asks the activation to go to a silo. Any thread may call it.</param>
    /// <param name="isNew">Whether it is the activation's first term.</param>
    public (GrainKey Key, SingletonTerm Term) BeginTerm(string key, Action<string> migrate, bool isNew)
    {
        lock (Loop.Gate)
        {
            var entry = (GrainKey)KeyOf(key);
            return (entry, entry.BeginTerm(migrate, isNew));
        }
    }

    /// <summary>Makes a singleton ask for its lock. If it has no activation, Orleans makes one on that silo.</summary>
    public async Task WakeAsync(string key, string silo)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, SiloAddress.FromParsableString(silo));
        await factory.GetGrain<ISingletonGrain>(GrainId.Create(GrainType.Create(Name), IdSpan.Create(key))).WakeAsync()
            .ConfigureAwait(false);
    }

    protected override SingletonKey NewKey(string name) => new GrainKey(this, name);
}
