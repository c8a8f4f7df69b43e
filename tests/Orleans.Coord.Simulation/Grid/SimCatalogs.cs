using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Stands for the root group, whose promises the runs of single groups check: the versions of the catalog in one order,
/// and conditional writes while a majority of the silos runs. Each silo has one of the versions.
/// </summary>
internal sealed class SimCatalogs(SimGrid grid)
{
    private readonly List<Catalog> _versions = [Catalog.Empty];

    public int Version => _versions.Count - 1;

    public Catalog Newest => _versions[^1];

    public Catalog this[int version] => _versions[version];

    /// <summary>Writes the catalog, unless it has changed since it was read.</summary>
    public bool TryWrite(Catalog next, int readVersion, IEnumerable<string> steps)
    {
        if (2 * grid.Silos.Count(silo => silo.IsUp) <= grid.Silos.Length)
        {
            return false;
        }

        if (readVersion != Version && grid.Options.Group.Bug != PlantedBug.WriteAnyVersion)
        {
            grid.Counts.Conflicts++;
            return false;
        }

        next = next with { Namespaces = [.. next.Namespaces.Select(space => ReturningIds.Hurry(space, grid))] };

        // The silos get only what its JSON has.
        byte[] stored = GridZnodes.Write(next);
        _versions.Add(next = GridZnodes.Read<Catalog>(stored));
        grid.Trace.Mix(Crc32C.Compute(0, stored));
        foreach (string step in steps)
        {
            grid.Note(step, Version);
        }

        SimViolationException.Unless(
            next.Namespaces.DistinctBy(space => space.Name).Count() == next.Namespaces.Length, SpaceChecker.OneTree,
            "two namespaces have one name");
        foreach (Space space in next.Namespaces.Where(space => !grid.Spaces.Exists(known => known.Id == space.Id)))
        {
            grid.Spaces.Add(new SimSpace(grid, space));
        }

        grid.Spaces.ForEach(space => space.Follow(next));
        return true;
    }
}
