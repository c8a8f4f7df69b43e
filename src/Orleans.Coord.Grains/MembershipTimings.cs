using Orleans.Configuration;

namespace Orleans.Coord.Grains;

/// <summary>The values of <see cref="CoordSiloBuilderExtensions.UseCoordMembershipTimings"/>.</summary>
internal static class MembershipTimings
{
    public static TimeSpan Probe { get; } = TimeSpan.FromSeconds(2);

    public static void Set(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = Probe;
        options.NumMissedProbesLimit = 3;
        options.NumVotesForDeathDeclaration = 2;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        options.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
    }

    public static void Set(ConnectionOptions options) => options.OpenConnectionTimeout = TimeSpan.FromSeconds(3);
}
