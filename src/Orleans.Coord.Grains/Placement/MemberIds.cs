using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Grid;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Placement;

/// <summary>Tells which member of the root group a silo has. The key is that silo's address.</summary>
[Alias("coord.IMemberIdGrain")]
internal interface IMemberIdGrain : IGrainWithStringKey
{
    /// <summary>The member's id.</summary>
    [Alias("GetId")]
    [ResponseTimeout("00:00:03")]
    Task<byte> GetIdAsync();
}

/// <summary>Answers for its silo.</summary>
[GrainType(TypeName)]
[AddressedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[Immovable]
internal sealed class MemberIdGrain(IGrainContext context, LocalReplicas replicas)
    : IGrainBase, IMemberIdGrain, IIncomingGrainCallFilter
{
    public const string TypeName = "coord.memberid";

    public IGrainContext GrainContext { get; } = context;

    public Task Invoke(IIncomingGrainCallContext context) => GridKeys.OnlyFromSilos(context);

    public Task<byte> GetIdAsync() => Task.FromResult(replicas.OwnId.Value);
}

/// <summary>
/// Asks the silos whose names may be an application's for their ids. Orleans' metadata of a silo cannot carry the id,
/// because it is fixed before a silo that joins has one.
/// </summary>
internal static class MemberIds
{
    private static readonly GrainType _type = GrainType.Create(MemberIdGrain.TypeName);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    /// <summary>Tells <see cref="ReplicaSilos"/> about each such silo, until it is cancelled.</summary>
    /// <param name="services">Those of this silo.</param>
    /// <param name="cancelled">Ends it.</param>
    public static async Task LearnAsync(IServiceProvider services, CancellationToken cancelled)
    {
        var membership = services.GetRequiredService<IClusterMembershipService>();
        HashSet<SiloAddress> asked = [];
        await foreach (ClusterManifest manifest in
            services.GetRequiredService<IClusterManifestProvider>().Updates.WithCancellation(cancelled))
        {
            ClusterMembershipSnapshot now = membership.CurrentSnapshot;
            asked.RemoveWhere(silo => now.GetSiloStatus(silo) == SiloStatus.Dead);
            // Silos without a replica lack the grain.
            foreach ((SiloAddress silo, GrainManifest grains) in manifest.Silos)
            {
                if (grains.Grains.ContainsKey(_type) && asked.Add(silo))
                {
                    _ = AskAsync(silo);
                }
            }
        }

        async Task AskAsync(SiloAddress silo)
        {
            var silos = services.GetRequiredService<ReplicaSilos>();
            IMemberIdGrain grain =
                services.GetRequiredService<IGrainFactory>().GetGrain<IMemberIdGrain>(silo.ToParsableString());
            for (; !membership.CurrentSnapshot.GetSiloStatus(silo).IsTerminating(); await Task.Delay(_pause, cancelled))
            {
                Task<byte> id = grain.GetIdAsync();
                await ((Task)id).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (id.IsCompletedSuccessfully)
                {
                    silos.Learn(silo, new ReplicaId(await id));
                    return;
                }
            }
        }
    }
}
