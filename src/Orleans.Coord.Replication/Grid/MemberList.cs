using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// Makes a namespace's own list of members follow the catalog. The leader's silo may have an older catalog than an
/// earlier leader's had. So this never undoes anything: it keeps members that the catalog does not know yet, and never
/// takes a vote back.
/// </summary>
internal static class MemberList
{
    /// <summary>The change that the leader should propose; null if the list is right.</summary>
    /// <param name="space">The namespace, in any version of the catalog.</param>
    /// <param name="listed">The group's list.</param>
    public static ReconfigRequest? NextChange(Space space, EnsembleConfig listed)
    {
        List<EnsembleMember> next = listed.IsEmpty
            ? [.. space.Members.Where(member => member.Id <= space.Size).Select(member => Line(member, votes: true))]
            : Following(space, listed);
        return next.SequenceEqual(listed.Members)
            ? null
            : new ReconfigRequest(null, null, string.Join(',', next), listed.IsEmpty ? -1 : listed.Version);
    }

    private static List<EnsembleMember> Following(Space space, EnsembleConfig listed)
    {
        List<EnsembleMember> next =
            [.. listed.Members.Where(line => listed.NumberOf(line.Replica) >= space.NextMember)];
        foreach (SpaceMember member in space.Members)
        {
            EnsembleMember? line = listed.NumberOf(member.Replica) == member.Id ? listed.Find(member.Replica) : null;
            if (line is not null && member.Role != MemberRole.Leaving)
            {
                next.Add(line with { IsObserver = line.IsObserver && member.Role == MemberRole.Joining });
            }
            else if (line is null && member.Incarnation is not null && !listed.HasRetired(member.Id))
            {
                // Even one that leaves is listed first. Only its removal keeps a leader with an old catalog from adding
                // it after its data were deleted.
                next.Add(Line(member, votes: member.Role == MemberRole.Voter));
            }
        }

        return [.. next.OrderBy(static line => line.Id)];
    }

    // Members find each other through their grains, so the ports mean nothing. Without an address for clients, Curator
    // keeps the servers that it was given.
    private static EnsembleMember Line(SpaceMember member, bool votes) =>
        new(member.Id, $"silo-{member.Silo}", 1, 2, IsObserver: !votes, Clients: "");
}
