namespace Orleans.Coord.Replication.Grid;

/// <summary>Chooses the silo for a new member.</summary>
internal static class Placement
{
    /// <summary>The most members on one silo. Each takes descriptors and processor time, even while idle.</summary>
    public const int MostOnSilo = 500;

    /// <summary>
    /// The best silo for a new member: one in the zone with the fewest of the namespace's members, and among those the
    /// one with the fewest members of all namespaces. Null if no silo can take it.
    /// </summary>
    /// <param name="catalog">Says what the silos carry.</param>
    /// <param name="status">The silos that answer.</param>
    /// <param name="space">The namespace.</param>
    /// <param name="replaced">The member whose place the new one takes; null for a founder.</param>
    public static SiloReport? Choose(Catalog catalog, GridStatus status, Space space, SpaceMember? replaced) =>
        status.Silos
            .Where(silo => Refuse(catalog, status, space, replaced, silo) is null)
            .OrderBy(silo => InZone(status, space, replaced, silo.Zone))
            .ThenBy(silo => CountOn(catalog, silo.Id))
            .ThenBy(static silo => silo.Id)
            .FirstOrDefault();

    /// <summary>Why a silo cannot take a new member; null if it can.</summary>
    public static string? Refuse(
        Catalog catalog, GridStatus status, Space space, SpaceMember? replaced, SiloReport silo)
    {
        if (catalog.Drained.Contains(silo.Id))
        {
            return $"silo {silo.Id} is drained";
        }

        // A member whose data were wiped never runs again, so its silo can have its successor. A member that leaves is
        // no obstacle either: it stays until its successor votes, and if that one is lost, there may be no other silo.
        SpaceMember? wiped = replaced is not null && status.Find(space, replaced)?.State == MemberCondition.Lost
            ? replaced
            : null;
        if (space.Members.Any(own => own.Silo == silo.Id && own != wiped && own.Role != MemberRole.Leaving))
        {
            return $"silo {silo.Id} has a member of {space.Name} already";
        }

        if (CountOn(catalog, silo.Id) >= MostOnSilo && wiped?.Silo != silo.Id)
        {
            return $"silo {silo.Id} has {MostOnSilo} members, which is the most";
        }

        long used = catalog.Namespaces.Sum(other => other.MemoryBytes * other.Members.Count(m => m.Silo == silo.Id));
        long free = Math.Max(0, silo.MemoryBytes - used + (wiped?.Silo == silo.Id ? space.MemoryBytes : 0));
        return free < space.MemoryBytes ? $"silo {silo.Id} has {free >> 20} MiB free" : null;
    }

    /// <summary>Why each of the silos that answer cannot take a new member.</summary>
    public static string Explain(Catalog catalog, GridStatus status, Space space, SpaceMember? replaced) => string.Join(
        "; ", status.Silos.Select(silo => Refuse(catalog, status, space, replaced, silo)).OfType<string>());

    /// <summary>How many members a silo will have when the present moves have ended.</summary>
    public static int CountOn(Catalog catalog, int silo) => catalog.Namespaces.Sum(space => space.Members.Count(
        member => member.Silo == silo && member.Role != MemberRole.Leaving && space.SuccessorOf(member) is null));

    /// <summary>How many members of a namespace stay in a zone.</summary>
    public static int InZone(GridStatus status, Space space, SpaceMember? replaced, string zone) => space.Members.Count(
        member => member != replaced && member.Role != MemberRole.Leaving && status.Find(member.Silo)?.Zone == zone);
}
