using System.Diagnostics.Metrics;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The times of a silo as instruments of <see cref="System.Diagnostics.Metrics"/>, in seconds, for
/// <c>dotnet-counters</c> and OpenTelemetry. Silos in one process share them. They cost nothing without a listener.
/// </summary>
public static class CoordMeter
{
    /// <summary>The meter's name.</summary>
    public const string Name = "Orleans.Coord.Silo";

    private static readonly Meter _meter = new(Name);

    /// <summary>From a request's arrival to its execution. The tag <c>kind</c> is read or write.</summary>
    public static Histogram<double> Request { get; } =
        Make("request", "Time from a request's arrival to its execution");

    /// <summary>From an entry's proposal to its commit, on the leader.</summary>
    public static Histogram<double> Commit { get; } = Make("commit", "Time from proposal to commit, on the leader");

    /// <summary>Syncs of the log.</summary>
    public static Histogram<double> Sync { get; } = Make("sync", "Time of a sync of the log");

    /// <summary>The time that a turn spent on applying entries.</summary>
    public static Histogram<double> Apply { get; } = Make("apply", "Time that a turn spent applying entries");

    /// <summary>How long the first message of a turn had waited for it.</summary>
    public static Histogram<double> Queue { get; } = Make("queue", "Time that the first message of a turn waited");

    /// <summary>The replica's turns.</summary>
    public static Histogram<double> Turn { get; } = Make("turn", "Time of a turn of the replica");

    /// <summary>From the loss of a leader, or the start, to the next leader.</summary>
    public static Histogram<double> Election { get; } = Make("election", "Time without a leader");

    /// <summary>From the start of a snapshot until it is durable.</summary>
    public static Histogram<double> Snapshot { get; } = Make("snapshot", "Time of a snapshot until it is durable");

    // Without advice, OpenTelemetry's first bucket ends at five seconds.
    private static Histogram<double> Make(string what, string description) => _meter.CreateHistogram<double>(
        $"orleans.coord.{what}.duration", "s", description, tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = LatencyHistogram.Bounds });
}
