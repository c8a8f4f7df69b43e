namespace Orleans.Coord.Gateway;

/// <content>The checks of the whole grid. Every silo makes them, whether or not it has members of namespaces.</content>
internal sealed partial class Health
{
    private const int MostNames = 5;

    // The values of coord_namespace_state.
    private const int Degraded = 2;
    private const int NoLeader = 3;
    private const int Unknown = 4;

    private Found[] NamespacesDown() => NamespacesIn(NoLeader) is { } names
        ? [Bad($"{names} no leader", "`coord namespace show NAME` lists the members. A majority of them must run.")]
        : [];

    private Found[] NamespacesDegraded() => NamespacesIn(Degraded) is { } names
        ? [Bad($"{names} too few voters that serve", "`coord namespace show NAME` tells which are missing, and why.")]
        : [];

    private Found[] NamespacesNotReported() => If(NamespacesIn(Unknown) is not null, Bad(
        "the state of the namespaces is unknown: the silos' reports are old",
        "They may be down. The default tree needs a leader, and the silos must be in their Orleans cluster."));

    private Found[] NamespacesStarting() => If(Of("coord_namespaces_awaited") > 0, Warning(
        "the silo has just started, and its members of namespaces do not serve yet",
        "Wait for them before you stop the next silo."));

    private Found[] NamespaceIdsShort() =>
        Subject(Labels("coord_namespace_ids_left").Where(name => Of("coord_namespace_ids_left_" + name) < FewIds))
            is { } names
            ? [Warning(
                $"{names} fewer than {FewIds} ids left for new members, and cannot heal without one",
                "docs/service/members.md, \"Ids\", says what to do before they run out.")]
            : [];

    private string? NamespacesIn(int wanted) => Subject(Labels("coord_namespace_state", wanted));

    // The subject and the verb of a finding; null without a namespace.
    private static string? Subject(IEnumerable<string> names) => names.ToArray() switch
    {
        [] => null,
        [var one] => $"namespace {one} has",
        var all => $"namespaces {string.Join(", ", all.Take(MostNames))}"
            + (all.Length > MostNames ? $" and {all.Length - MostNames} more have" : " have"),
    };
}
