namespace Orleans.Coord.Diagnostics;

/// <summary>How an application serves the dashboard.</summary>
public sealed class CoordDashboardOptions
{
    /// <summary>Whether it only shows, and refuses every change. Default false.</summary>
    public bool ReadOnly { get; set; }

    /// <summary>The key of a client from <c>AddKeyedCoordClient</c>; null for the application's own.</summary>
    public string? ClientKey { get; set; }
}
