using System.Globalization;
using System.Text;

namespace Orleans.Coord.Gateway;

/// <summary>The figures of <c>mntr</c>: keys and values.</summary>
internal static class MonitorText
{
    private static readonly (string Name, double Part)[] _quantiles =
        [("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("p999", 0.999)];

    /// <summary>The answer to <c>mntr</c>: key, tab, value.</summary>
    public static void Append(StringBuilder text, IEnumerable<KeyValuePair<string, string>> figures)
    {
        foreach ((string key, string value) in figures)
        {
            text.Append(key).Append('\t').Append(value).Append('\n');
        }
    }

    /// <summary>The figures at this moment.</summary>
    public static List<KeyValuePair<string, string>> Figures(ReportSource source)
    {
        ServerStatistics server = source.Server;
        var lines = new List<KeyValuePair<string, string>>
        {
            new("zk_version", ServerVersion.Text),
            new("zk_server_state", server.Mode),
        };
        if (server.PeerState is { } state)
        {
            lines.Add(new("zk_peer_state", state));
        }

        var reading = new SiloReading(source, server);
        lines.AddRange(reading.Figures.Select(static one => KeyValuePair.Create("zk_" + one.Word, ValueOf(one))));
        foreach (TimesFigure one in reading.Times)
        {
            AddTimes(lines, one.Word, one.Times);
        }

        return lines;
    }

    private static void AddTimes(List<KeyValuePair<string, string>> lines, string key, LatencyHistogram times)
    {
        void Add(string name, string value) => lines.Add(new($"zk_{name}_{key}", value));
        Add("avg", JavaText.Number(times.AverageMs));
        Add("min", Whole(times.MinMs));
        Add("max", Whole(times.MaxMs));
        Add("cnt", Whole(times.Count));
        Add("sum", Whole(times.SumSeconds * 1000));
        foreach ((string name, double part) in _quantiles)
        {
            Add(name, Whole(times.QuantileMs(part)));
        }
    }

    private static string ValueOf(Figure figure) =>
        figure.Key == "avg_latency" ? JavaText.Number(figure.Value) : Whole(figure.Value);

    private static string Whole(double value) => Math.Round(value).ToString("F0", CultureInfo.InvariantCulture);
}
