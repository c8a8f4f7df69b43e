using System.Text.Json.Nodes;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>The last hour of the dashboard's charts. Each point is the change between two readings.</summary>
internal sealed class ChartHistory
{
    /// <summary>The time between two readings.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <summary>The points of an hour.</summary>
    public const int MaxPoints = 720;

    private readonly Queue<Point> _points = new();
    private Totals? _last;

    /// <summary>Adds a reading. Only one thread may do this at a time.</summary>
    public void Add(SiloReading reading)
    {
        var now = new Totals(
            reading.Time, reading.Values.GetValueOrDefault("packets_received"),
            reading.Figures.Where(static one => one.Key == "coord_gc_collections").Sum(static one => one.Value),
            reading.Values.GetValueOrDefault("coord_gc_pause_ms"),
            Buckets(reading.TimesOf("readlatency"), reading.TimesOf("updatelatency")),
            Buckets(reading.TimesOf("fsynctime")));
        (Totals? before, _last) = (_last, now);
        if (before is null)
        {
            return;
        }

        double seconds = Math.Max(0.001, (now.Time - before.Time).TotalSeconds);
        var point = new Point(
            now.Time.ToUnixTimeMilliseconds(), Math.Max(0, now.Packets - before.Packets) / seconds,
            QuantileMs(before.Requests, now.Requests, 0.5), QuantileMs(before.Requests, now.Requests, 0.99),
            QuantileMs(before.Syncs, now.Syncs, 0.5), QuantileMs(before.Syncs, now.Syncs, 0.99),
            (now.Collections - before.Collections) / seconds, (now.PauseMs - before.PauseMs) / seconds);
        lock (_points)
        {
            _points.Enqueue(point);
            if (_points.Count > MaxPoints)
            {
                _points.Dequeue();
            }
        }
    }

    /// <summary>The points after a time in milliseconds since 1970, oldest first.</summary>
    public JsonArray Since(long ms)
    {
        lock (_points)
        {
            return new JsonArray([.. _points.Where(one => one.At > ms).Select(static one => (JsonNode)new JsonObject
            {
                ["at"] = one.At, ["requests"] = one.Requests, ["p50"] = one.P50, ["p99"] = one.P99,
                ["sync50"] = one.Sync50, ["sync99"] = one.Sync99, ["collections"] = one.Collections,
                ["pause"] = one.PauseMs,
            })]);
        }
    }

    // The cumulative counts of histograms together, followed by their total. Null if one of them is missing.
    private static long[]? Buckets(params LatencyHistogram?[] all) => all.Contains(null) ? null : all
        .Select(static times => (long[])[.. times!.Cumulative(), times.Count])
        .Aggregate(static (a, b) => [.. a.Zip(b, static (x, y) => x + y)]);

    // Interpolates within a bucket, as Prometheus does. Null if nothing was measured between the two readings.
    private static double? QuantileMs(long[]? before, long[]? after, double part)
    {
        if (before is null || after is null || after[^1] <= before[^1])
        {
            return null;
        }

        IReadOnlyList<double> bounds = LatencyHistogram.Bounds;
        double rank = (after[^1] - before[^1]) * part;
        (double lower, long below) = (0, 0);
        for (int i = 0; i < bounds.Count; i++)
        {
            long upTo = after[i] - before[i];
            if (upTo >= rank)
            {
                return 1000 * (lower + ((bounds[i] - lower) * (rank - below) / (upTo - below)));
            }

            (lower, below) = (bounds[i], upTo);
        }

        return 1000 * lower;
    }

    private sealed record Totals(
        DateTimeOffset Time, double Packets, double Collections, double PauseMs, long[]? Requests, long[]? Syncs);

    private sealed record Point(
        long At, double Requests, double? P50, double? P99, double? Sync50, double? Sync99, double Collections,
        double PauseMs);
}
