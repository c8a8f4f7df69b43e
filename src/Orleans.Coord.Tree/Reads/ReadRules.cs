using System.Runtime.CompilerServices;

[assembly: InternalsVisibleTo("Orleans.Coord.Replication")]

namespace Orleans.Coord.Tree;

/// <summary>The settings of a member that change what its reads answer. The log does not depend on them.</summary>
public sealed record ReadRules
{
    /// <summary>Whether <c>exists</c> needs the right to read the znode, as it does from ZooKeeper 3.9.2 on.</summary>
    public bool ExistsNeedsRead { get; init; } = true;

    /// <summary>Whether this member accepts znodes with a time to live, which Keeper's flags announce.</summary>
    public bool HasTtl { get; init; }

    /// <summary>Further lines of <c>/zookeeper/coord</c>, with which the host says whose tree this is.</summary>
    public string About { get; init; } = "";
}
