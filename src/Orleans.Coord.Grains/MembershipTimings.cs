using System.Reflection;
using Orleans.Configuration;

namespace Orleans.Coord.Grains;

/// <summary>The values of <see cref="CoordSiloBuilderExtensions.UseCoordMembershipTimings"/>.</summary>
internal static class MembershipTimings
{
    // Orleans 10.2 has no such options, and never stretches a probe.
    private static readonly PropertyInfo? _minProbe = typeof(ClusterMembershipOptions).GetProperty("MinProbeTimeout");
    private static readonly PropertyInfo? _maxProbe = typeof(ClusterMembershipOptions).GetProperty("MaxProbeTimeout");

    public static TimeSpan Probe { get; } = TimeSpan.FromSeconds(2);

    public static void Set(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = Probe;
        options.NumMissedProbesLimit = 3;
        options.NumVotesForDeathDeclaration = 2;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        options.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
    }

    /// <summary>Keeps Orleans from stretching a probe to four times its time-out.</summary>
    public static void LimitProbes(ClusterMembershipOptions options) => _maxProbe?.SetValue(options, Probe);

    /// <summary>Whether nobody has set a time-out or a bound that <see cref="LimitProbes"/> would contradict.</summary>
    public static bool HasDefaultProbes(ClusterMembershipOptions options) => options.ProbeTimeout == Probe
        && (TimeSpan?)_maxProbe?.GetValue(options) == 4 * Probe && (TimeSpan?)_minProbe?.GetValue(options) <= Probe;

    public static void Set(ConnectionOptions options) => options.OpenConnectionTimeout = TimeSpan.FromSeconds(3);
}
