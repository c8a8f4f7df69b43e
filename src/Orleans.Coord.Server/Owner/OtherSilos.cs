using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Placement;

namespace Orleans.Coord.Server.Owner;

/// <summary>The other silos that may take part in the log. A cluster may also have silos without AddCoord.</summary>
/// <param name="self">This silo.</param>
/// <param name="services">Its services.</param>
internal sealed class OtherSilos(SiloAddress self, IServiceProvider services)
{
    private static readonly GrainType _ownerGrain = GrainType.Create("coord.owner");

    private readonly IGrainFactory _grains = services.GetRequiredService<IGrainFactory>();
    private readonly IClusterManifestProvider _manifests = services.GetRequiredService<IClusterManifestProvider>();
    private readonly IClusterMembershipService _membership = services.GetRequiredService<IClusterMembershipService>();

    // They have our grains, but have answered that they have no log.
    private readonly ConcurrentDictionary<SiloAddress, bool> _withoutLog = [];

    /// <summary>Those that are active.</summary>
    public IEnumerable<SiloAddress> Active => Where(static status => status == SiloStatus.Active);

    /// <summary>Asks one of them for its report; null if it has no part in the log.</summary>
    public async Task<OwnerReport?> AskAsync(SiloAddress silo)
    {
        try
        {
            if (await OwnerRoute.CallAsync(_grains, silo) is { } report)
            {
                return report;
            }
        }
        catch (KeyNotFoundException e) when (e.Message.Contains(nameof(AddressedPlacement), StringComparison.Ordinal))
        {
            // It has the grain's class, but not the services that AddCoord registers for it.
        }

        _withoutLog[silo] = true;
        return null;
    }

    /// <summary>
    /// The highest feature level that all of them know; 0 while one does not answer, because it may be an old one.
    /// Orleans declares it dead in the end, if it is gone.
    /// </summary>
    public async Task<byte> CommonLevelAsync()
    {
        Task<OwnerReport?[]> asking = Task.WhenAll(Where(static status => status != SiloStatus.Dead).Select(AskAsync));
        await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asking.IsCompletedSuccessfully ? (await asking).Min(static report => report?.Level) ?? byte.MaxValue
            : default;
    }

    private IEnumerable<SiloAddress> Where(Func<SiloStatus, bool> isWanted)
    {
        ClusterMembershipSnapshot cluster = _membership.CurrentSnapshot;
        foreach (SiloAddress gone in _withoutLog.Keys.Where(silo => cluster.GetSiloStatus(silo) == SiloStatus.Dead))
        {
            _withoutLog.TryRemove(gone, out _);
        }

        return cluster.Members.Values.Where(silo => isWanted(silo.Status)).Select(static silo => silo.SiloAddress)
            .Where(silo => !silo.Equals(self) && !_withoutLog.ContainsKey(silo) && !LacksOwnerGrain(silo));
    }

    private bool LacksOwnerGrain(SiloAddress silo) =>
        _manifests.Current.Silos.TryGetValue(silo, out var manifest) && !manifest.Grains.ContainsKey(_ownerGrain);
}
