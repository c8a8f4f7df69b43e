using System.Text;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>What was read from a source, and what to report about it.</summary>
internal sealed class ImportedTree
{
    private readonly int _ephemerals;
    private readonly int _sessions;

    /// <summary>Takes over a tree and drops its ephemeral znodes.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="leastZxid">The lowest zxid that it may have.</param>
    /// <param name="digest">The result of comparing ZooKeeper's digest, for the operator.</param>
    /// <exception cref="StartupException">An ephemeral znode has children.</exception>
    public ImportedTree(TreeImport tree, long leastZxid, string digest)
    {
        if (tree.EphemeralParents.FirstOrDefault() is { } path)
        {
            throw new StartupException(
                $"The znode {Encoding.UTF8.GetString(path)} looks ephemeral, but has children. The import would drop "
                + "them all. ZooKeeper 3.5.3 stored TTL znodes in this way. Replace all such znodes with "
                + "persistent ones, and import again.");
        }

        _ephemerals = tree.EphemeralCount;
        _sessions = tree.OwnerCount;
        Digest = digest;
        Machine = tree.Finish(leastZxid);
    }

    /// <summary>Takes over a silo's own state.</summary>
    public ImportedTree(CoordStateMachine machine, int ephemerals, int sessions)
    {
        _ephemerals = ephemerals;
        _sessions = sessions;
        Digest = "no digest of ZooKeeper's";
        Machine = machine;
    }

    /// <summary>The state to start from.</summary>
    public CoordStateMachine Machine { get; }

    /// <summary>The result of comparing ZooKeeper's digest.</summary>
    public string Digest { get; }

    /// <summary>One line for the operator, with figures to check.</summary>
    /// <param name="verb">What was done with the tree.</param>
    public string Report(string verb) =>
        $"{verb} {Machine.ZnodeCount} znodes at zxid 0x{Machine.LastApplied:x}: "
        + $"{Machine.ApproximateDataSize} bytes of paths and data, {Machine.AclCount} access control lists; "
        + $"{(Machine.MemoryBytes >> 20) + 1} MiB towards Coord:MaxTreeBytes; "
        + $"left behind {_ephemerals} ephemeral znodes of {_sessions} sessions; "
        + $"{Digest}; digest {Machine.Digest:x16}";
}
