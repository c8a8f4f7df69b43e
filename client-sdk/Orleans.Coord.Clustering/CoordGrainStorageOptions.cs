namespace Orleans.Coord.Clustering;

/// <summary>Options of every grain storage that a silo keeps in an ensemble, or in its own cluster's tree.</summary>
public sealed class CoordGrainStorageOptions
{
    /// <summary>
    /// Whether clearing a state deletes its znode. Otherwise a small znode stays for each key that ever had a state.
    /// With it, a write that replaces a state costs one more round trip. Give all silos the same value, and stop them
    /// all to change it: a silo without it could take a new state for the deleted one that it has read.
    /// </summary>
    public bool DeleteStateOnClear { get; set; }
}
