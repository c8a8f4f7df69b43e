namespace Orleans.Coord.Clustering;

/// <summary>Options of a singleton class.</summary>
public sealed class CoordSingletonOptions
{
    /// <summary>
    /// The application that the singleton belongs to. The first one to start keeps the grain type's name, and a silo of
    /// another does not start. By default it is the cluster's <c>ServiceId</c> if you have set one, and else the entry
    /// assembly's name. Set it after renaming the project, or to share the singleton with another application.
    /// </summary>
    public string? Application { get; set; }
}
