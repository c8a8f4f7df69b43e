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

    // The last answer of each. It is null from one that has our grains, but no log.
    private readonly ConcurrentDictionary<SiloAddress, OwnerReport?> _reports = [];

    /// <summary>Those that are active.</summary>
    public IEnumerable<SiloAddress> Active => Where(static status => status == SiloStatus.Active);

    /// <summary>The last answer of each, however late it has come.</summary>
    public IEnumerable<OwnerReport> LastReports => _reports.Values.OfType<OwnerReport>();

    /// <summary>Asks one of them for its report; null if it has no part in the log.</summary>
    public async Task<OwnerReport?> AskAsync(SiloAddress silo)
    {
        try
        {
            return _reports[silo] = await OwnerRoute.CallAsync(_grains, silo);
        }
        catch (KeyNotFoundException e) when (e.Message.Contains(nameof(AddressedPlacement), StringComparison.Ordinal))
        {
            // It has the grain's class, but not the services that AddCoord registers for it.
            return _reports[silo] = null;
        }
    }

    /// <summary>
    /// A report of each that is not dead, for what never changes in a silo. It is null for one that has not answered
    /// yet. Orleans declares that one dead in the end, if it is gone.
    /// </summary>
    public async Task<OwnerReport?[]> IntroductionsAsync()
    {
        SiloAddress[] silos = [.. Where(static status => status != SiloStatus.Dead)];
        await ((Task)Task.WhenAll(silos.Where(silo => !_reports.ContainsKey(silo)).Select(AskAsync)))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return [.. silos.Where(HasLog).Select(_reports.GetValueOrDefault)];
    }

    private bool HasLog(SiloAddress silo) => !_reports.TryGetValue(silo, out OwnerReport? report) || report is not null;

    private IEnumerable<SiloAddress> Where(Func<SiloStatus, bool> isWanted)
    {
        ClusterMembershipSnapshot cluster = _membership.CurrentSnapshot;
        foreach (SiloAddress gone in _reports.Keys.Where(silo => cluster.GetSiloStatus(silo) == SiloStatus.Dead))
        {
            _reports.TryRemove(gone, out _);
        }

        return cluster.Members.Values.Where(silo => isWanted(silo.Status)).Select(static silo => silo.SiloAddress)
            .Where(silo => !silo.Equals(self) && HasLog(silo) && !LacksOwnerGrain(silo));
    }

    private bool LacksOwnerGrain(SiloAddress silo) =>
        _manifests.Current.Silos.TryGetValue(silo, out var manifest) && !manifest.Grains.ContainsKey(_ownerGrain);
}
