namespace Orleans.Coord.Client.Hosting;

/// <summary>Options of a singleton that is a plain class. Give it the same options in all processes.</summary>
public sealed class CoordSingletonServiceOptions
{
    /// <summary>
    /// The id of the application that owns the singleton's name. A host with another id does not start. Null, the
    /// default, stands for the name of the entry assembly, and with <c>AddCoordPostgres</c> for any. Set it to keep the
    /// singleton when you rename the project, or to share it.
    /// </summary>
    public string? Application { get; set; }

    /// <summary>The key of a client from <c>AddKeyedCoordClient</c>; null for the application's own.</summary>
    public string? ClientKey { get; set; }

    /// <summary>
    /// For a class that replaces a singleton grain of the same name: the <c>ServiceId</c> of that grain's silos. The
    /// class then has the grain's lock, keys, pause and state, so the two never work at once during a rolling release.
    /// </summary>
    public string? GrainServiceId { get; set; }
}
