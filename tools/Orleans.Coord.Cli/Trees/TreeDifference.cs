namespace Orleans.Coord.Cli;

/// <summary>A difference between two subtrees.</summary>
/// <param name="Below">The path below both roots.</param>
/// <param name="Left">The first subtree's znode; null if it has none there.</param>
/// <param name="Right">The second subtree's znode; null if it has none there.</param>
internal sealed record TreeDifference(string Below, DumpedZnode? Left, DumpedZnode? Right)
{
    /// <summary>added, removed or changed.</summary>
    public string Word => Left is null ? "added" : Right is null ? "removed" : "changed";

    /// <summary>All differences, in the order of the paths.</summary>
    /// <param name="left">The first subtree, in the order of <see cref="TreeReader"/>.</param>
    /// <param name="right">The second subtree, in the same order.</param>
    /// <param name="withAcl">Whether to compare access control lists.</param>
    public static List<TreeDifference> Between(
        IReadOnlyList<DumpedZnode> left, IReadOnlyList<DumpedZnode> right, bool withAcl) =>
    [
        .. left.FullJoin(
                right, static one => one.Below, static two => two.Below,
                static (one, two) => new TreeDifference((one ?? two)!.Below, one, two))
            .Where(pair => pair is not { Left: { } one, Right: { } two } || !AreEqual(one, two, withAcl))
            .OrderBy(static pair => pair.Below, Comparer<string>.Create(Znodes.Compare)),
    ];

    private static bool AreEqual(DumpedZnode one, DumpedZnode two, bool withAcl) =>
        one.Kind == two.Kind && one.Data.Span.SequenceEqual(two.Data.Span)
        && (!withAcl || (one.Acl ?? []).SequenceEqual(two.Acl ?? []));
}
