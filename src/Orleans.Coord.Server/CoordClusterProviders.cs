namespace Orleans.Coord.Server;

/// <summary>What <c>UseCoordCluster</c> keeps in the tree, beside the membership.</summary>
[Flags]
public enum CoordClusterProviders
{
    /// <summary>Only the membership.</summary>
    None = 0,

    /// <summary>The default grain storage.</summary>
    GrainStorage = 1,

    /// <summary>The reminders.</summary>
    Reminders = 2,

    /// <summary>The default grain directory. Without it, Orleans uses its own, in the silos' memory.</summary>
    GrainDirectory = 4,

    /// <summary>All of them.</summary>
    All = GrainStorage | Reminders | GrainDirectory,
}
