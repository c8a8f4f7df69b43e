using Orleans.Configuration;
using Orleans.Coord.Grains.Placement;

namespace Orleans.Coord.Grains;

/// <summary>The values of <see cref="CoordSiloBuilderExtensions.UseCoordMembershipTimings"/>.</summary>
internal static class MembershipTimings
{
    public static TimeSpan ProbeOf(ReplicaHomes homes) => TimeSpan.FromSeconds(homes == ReplicaHomes.OwnSilo ? 2 : 1.5);

    public static void Set(ClusterMembershipOptions options, TimeSpan probe)
    {
        options.ProbeTimeout = probe;
        options.NumMissedProbesLimit = 3;
        options.NumVotesForDeathDeclaration = 2;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        options.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
    }

    public static void Set(ConnectionOptions options) => options.OpenConnectionTimeout = TimeSpan.FromSeconds(3);
}
