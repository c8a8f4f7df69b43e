namespace Orleans.Coord.Gateway;

/// <summary>How a figure moves.</summary>
public enum FigureKind
{
    /// <summary>It rises and falls.</summary>
    Gauge,

    /// <summary>It only rises, from 0 at the start of the process.</summary>
    Counter,
}

/// <summary>
/// One figure of a silo at one moment. <c>mntr</c> shows it as <c>zk_</c> plus its key, and Prometheus by
/// <see cref="Name"/>. Keys that begin with <c>coord_</c> are ours; all others are ZooKeeper's.
/// </summary>
/// <param name="Key">Its key in <c>mntr</c>, without <c>zk_</c>.</param>
/// <param name="Kind">How it moves.</param>
/// <param name="Help">One line that says what it is, with its unit.</param>
/// <param name="Value">Its value.</param>
public sealed record Figure(string Key, FigureKind Kind, string Help, double Value)
{
    private const string Ours = "coord_";

    /// <summary>A label and its value, if several figures share the name; null for most.</summary>
    public (string Name, string Value)? Label { get; init; }

    /// <summary>The base name for Prometheus, if it differs from the key. Prometheus uses base units only.</summary>
    public string? BaseName { get; init; }

    /// <summary>The factor that turns the value into the base unit that Prometheus wants.</summary>
    public double Scale { get; init; } = 1;

    /// <summary>Whether ZooKeeper has it.</summary>
    public bool IsZooKeepers => !Key.StartsWith(Ours, StringComparison.Ordinal);

    /// <summary>
    /// Its name for Prometheus. ZooKeeper's figures have the names of ZooKeeper's own provider; ours follow Prometheus'
    /// conventions.
    /// </summary>
    public string Name => BaseName ?? (IsZooKeepers || Kind == FigureKind.Gauge ? Key : Key + "_total");

    /// <summary>Its key in <c>mntr</c>, without <c>zk_</c> and with its label's value if it has one.</summary>
    public string Word => Label is { } label ? $"{Key}_{label.Value}" : Key;

    /// <summary>A gauge whose key ends in <c>_ms</c>. Prometheus gets it in seconds.</summary>
    internal static Figure Duration(string key, string help, double ms) =>
        new(key, FigureKind.Gauge, help, ms) { BaseName = key[..^"_ms".Length] + "_seconds", Scale = 0.001 };
}

/// <summary>How long something took: all measured times together.</summary>
/// <param name="Key">Its name in <c>mntr</c> after <c>zk_avg_</c>, <c>zk_p99_</c> and so on. There it is in
/// milliseconds.</param>
/// <param name="Name">Its name for Prometheus as a histogram, in seconds; empty if there is only ZooKeeper's
/// summary.</param>
/// <param name="Help">One line that says what it is.</param>
/// <param name="Times">The times.</param>
public sealed record TimesFigure(string Key, string Name, string Help, LatencyHistogram Times)
{
    private const string MemberLabel = "member";

    /// <summary>A label and its value, if several figures share the name; null for most.</summary>
    public (string Name, string Value)? Label { get; init; }

    /// <summary>Whether it is an amount and not a time; see <see cref="LatencyHistogram.AddAmount"/>.</summary>
    public bool IsAmount { get; init; }

    /// <summary>Whether ZooKeeper has it. Prometheus then also gets it as a summary in milliseconds.</summary>
    public bool IsZooKeepers => !Key.StartsWith("coord_", StringComparison.Ordinal);

    /// <summary>The other member that it is about; null for most.</summary>
    public string? Member => Label is (MemberLabel, var id) ? id : null;

    /// <summary>Its key in <c>mntr</c>, with the member's id if it is about one.</summary>
    public string Word => Member is { } id ? $"{id}_{Key}" : Key;
}
