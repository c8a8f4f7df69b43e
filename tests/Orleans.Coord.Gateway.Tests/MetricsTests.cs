using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>What Prometheus reads.</summary>
public sealed class MetricsTests
{
    private static readonly ServerStatistics _leader = FakeReport.Sample with
    {
        Mode = "leader",
        Figures =
        [
            new("quorum_size", FigureKind.Gauge, "Voters.", 3),
            new("coord_refused_replies", FigureKind.Counter, "Replies refused.", 4),
            new("coord_member_lag", FigureKind.Gauge, "Entries.", 7) { Label = ("member", "2") },
            new("coord_member_lag", FigureKind.Gauge, "Entries.", 9) { Label = ("member", "3") },
            new("coord_longest_turn_ms", FigureKind.Gauge, "Longest turn.", 1500)
            {
                BaseName = "coord_longest_turn_seconds", Scale = 0.001,
            },
            new("coord_odd", FigureKind.Gauge, "One\nline", 1) { Label = ("name", "a\"b\\c\n") },
        ],
        Times = [new("fsynctime", "coord_sync_duration_seconds", "Time of a sync", TimesOf(1, 30, 20_000))],
    };

    [Fact]
    public async Task Figures_have_ZooKeepers_names_and_ours_each_with_help_and_type()
    {
        string text = await ReadAsync(new FakeReport { Statistics = _leader });
        string[] expected =
        [
            "# HELP znode_count Znodes.\n# TYPE znode_count untyped\nznode_count 8\n",
            "# HELP quorum_size Voters.\n# TYPE quorum_size gauge\nquorum_size 3\n",
            "# TYPE coord_refused_replies_total counter\ncoord_refused_replies_total 4\n",
            "# TYPE coord_member_lag gauge\ncoord_member_lag{member=\"2\"} 7\ncoord_member_lag{member=\"3\"} 9\n",
            "coord_longest_turn_seconds 1.5\n",
            "# HELP coord_odd One line\n# TYPE coord_odd gauge\ncoord_odd{name=\"a\\\"b\\\\c\\n\"} 1\n",
            "coord_member_state{state=\"leader\"} 1\n",
            "# TYPE num_alive_connections gauge\nnum_alive_connections 0\n",
        ];
        Assert.All(expected, part => Assert.Contains(part, text, StringComparison.Ordinal));
        Assert.DoesNotMatch(new Regex("^up ", RegexOptions.Multiline), text);
        string[] names =
        [
            .. Regex.Matches(text, "^# TYPE (\\w+) ", RegexOptions.Multiline).Select(one => one.Groups[1].Value),
        ];
        Assert.Equal(names.Length, names.Distinct().Count());
        Assert.All(
            text.Split('\n', StringSplitOptions.RemoveEmptyEntries),
            line => Assert.Matches(@"^(# (HELP|TYPE) \w+ .+|\w+(\{.*\})? -?[\d.]+(E[-+]\d+)?)$", line));
    }

    [Fact]
    public async Task Times_are_a_histogram_of_seconds_and_ZooKeepers_summary_of_milliseconds()
    {
        string text = await ReadAsync(new FakeReport { Statistics = _leader });
        string[] expected =
        [
            "# TYPE coord_sync_duration_seconds histogram\n",
            "coord_sync_duration_seconds_bucket{le=\"0.0005\"} 0\n",
            "coord_sync_duration_seconds_bucket{le=\"0.001\"} 1\n",
            "coord_sync_duration_seconds_bucket{le=\"0.05\"} 2\n",
            "coord_sync_duration_seconds_bucket{le=\"10\"} 2\n",
            "coord_sync_duration_seconds_bucket{le=\"+Inf\"} 3\n",
            "coord_sync_duration_seconds_sum 20.031\ncoord_sync_duration_seconds_count 3\n",
            "# HELP fsynctime Time of a sync, milliseconds.\n# TYPE fsynctime summary\n",
            "fsynctime_sum 20031\nfsynctime_count 3\n",
            "coord_request_duration_seconds_bucket{kind=\"read\",le=\"+Inf\"} 0\n",
        ];
        Assert.All(expected, part => Assert.Contains(part, text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Figures_go_on_without_a_leader(bool answers)
    {
        ServerStatistics looking = _leader with { Mode = "looking", IsServing = false };
        string text = await ReadAsync(new FakeReport { Statistics = answers ? looking : null });
        string state = answers ? "looking" : "silent";
        Assert.Contains($"coord_member_state{{state=\"{state}\"}} 1\n", text, StringComparison.Ordinal);
        Assert.Contains("num_alive_connections 0\n", text, StringComparison.Ordinal);
        Assert.Contains("process_resident_memory_bytes ", text, StringComparison.Ordinal);
        Assert.Equal(answers, text.Contains("quorum_size 3\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Reads_and_writes_are_timed_apart()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions(), new FakeReport());
        using TestClient client = await gateway.ConnectAsync();
        await client.RequestAsync(Wire.Request(5));
        GatewayCounters counters = gateway.Server.Counters;
        Assert.Equal((1, 0), (counters.Reads.Count, counters.Updates.Count));
        Assert.Equal(1, counters.ConnectRequests.Value);
        Assert.True(counters.BytesReceived.Value > 40, "the bytes of the handshake and a request");
    }

    [Fact]
    public void Who_listens_to_the_meter_hears_of_each_addition_and_nobody_else_does()
    {
        var times = new LatencyHistogram(CoordMeter.Sync, "test");
        times.Add(Stopwatch.Frequency);
        List<(double Seconds, object? Kind)> heard = [];
        using (var listener = new MeterListener())
        {
            listener.InstrumentPublished = (instrument, own) =>
            {
                if (instrument.Meter.Name == CoordMeter.Name && instrument.Name == "orleans.coord.sync.duration")
                {
                    own.EnableMeasurementEvents(instrument);
                }
            };
            listener.SetMeasurementEventCallback<double>(
                (_, seconds, tags, _) => heard.Add((seconds, tags.Length == 0 ? null : tags[0].Value)));
            listener.Start();
            times.Add(Stopwatch.Frequency / 4, 3);
        }

        times.Add(Stopwatch.Frequency);
        Assert.Equal([(0.25, "test")], heard);
        Assert.Equal("s", CoordMeter.Sync.Unit);
        Assert.Equal(LatencyHistogram.Bounds, CoordMeter.Sync.Advice!.HistogramBucketBoundaries);
        Assert.Equal(5, times.Count);
    }

    [Fact]
    public async Task Who_listens_to_the_meter_also_hears_of_the_last_times_before_silence()
    {
        const int Additions = 1000;
        var times = new LatencyHistogram(CoordMeter.Sync, "many");
        var heard = new ConcurrentQueue<double>();
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument == CoordMeter.Sync)
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, seconds, tags, _) =>
        {
            if (tags.Length > 0 && Equals(tags[0].Value, "many"))
            {
                heard.Enqueue(seconds);
                if (heard.Count == Additions)
                {
                    all.SetResult();
                }
            }
        });
        listener.Start();
        for (int i = 1; i <= Additions; i++)
        {
            times.Add(i * Stopwatch.Frequency);
        }

        await all.Task;
        Assert.Equal(Enumerable.Range(1, Additions).Select(static i => (double)i), heard.Order());
    }

    [Fact]
    public void Quantiles_are_at_most_an_eighth_too_high_and_never_beyond_the_longest_time()
    {
        var times = new LatencyHistogram();
        var random = new Random(7);
        List<double> all = [];
        for (int i = 0; i < 5000; i++)
        {
            double ms = Math.Pow(10, (random.NextDouble() * 6) - 3);
            all.Add(ms);
            times.Add((long)(ms * Stopwatch.Frequency / 1000));
        }

        all.Sort();
        foreach (double part in new[] { 0.01, 0.5, 0.9, 0.99, 1 })
        {
            double exact = all[(int)Math.Ceiling(all.Count * part) - 1];
            Assert.InRange(times.QuantileMs(part), exact * 0.99, exact * 1.13);
        }

        Assert.Equal(times.MaxMs, times.QuantileMs(1));
        Assert.InRange(times.AverageMs, all.Average() * 0.999, all.Average() * 1.001);
        Assert.Equal(0, new LatencyHistogram().QuantileMs(0.5));
        Assert.Equal(0, new LatencyHistogram().MinMs);
        times.Add(-5);
        Assert.Equal(0, times.MinMs);
        times.Add(long.MaxValue / 4);
        Assert.Equal(5002, times.Count);
        Assert.Equal(
            times.Count - 1, times.Cumulative()[^1]);
    }

    private static async Task<string> ReadAsync(FakeReport report)
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { AdminEndPoint = new(System.Net.IPAddress.Loopback, 0) }, report);
        using var http = new HttpClient();
        string address = string.Create(CultureInfo.InvariantCulture, $"http://{gateway.Server.AdminEndPoint}/metrics");
        return await http.GetStringAsync(new Uri(address));
    }

    private static LatencyHistogram TimesOf(params int[] milliseconds)
    {
        var times = new LatencyHistogram();
        foreach (int time in milliseconds)
        {
            times.Add(time * (Stopwatch.Frequency / 1000));
        }

        return times;
    }
}
