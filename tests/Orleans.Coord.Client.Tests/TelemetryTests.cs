using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Tests;

public sealed class TelemetryTests
{
    private const string Name = "Orleans.Coord";

    [Fact]
    public async Task Requests_are_measured_and_traced_with_their_errors()
    {
        // Other tests run at the same time: only what concerns these paths counts.
        var spans = new ConcurrentQueue<(string Name, string? Path, object? Error)>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Name,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = activity => spans.Enqueue(
                (activity.DisplayName, (string?)activity.GetTagItem("coord.path"), activity.GetTagItem("error.type"))),
        };
        ActivitySource.AddActivityListener(listener);
        var durations = new ConcurrentQueue<(double Seconds, Dictionary<string, object?> Tags)>();
        IReadOnlyList<double>? buckets = null;
        using var meters = new MeterListener
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument is { Meter.Name: Name, Name: "rpc.client.call.duration" })
                {
                    buckets = ((Histogram<double>)instrument).Advice?.HistogramBucketBoundaries;
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        meters.SetMeasurementEventCallback<double>((_, seconds, tags, _) =>
            durations.Enqueue((seconds, new(tags.ToArray()))));
        meters.Start();

        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        using FakeConnection connection = await server.WelcomeAsync();
        Task<ZnodeData?> missing = client.TryGetAsync("/telemetry-a");
        await connection.ReplyAsync(await connection.ExpectAsync(OpCode.GetData), CoordErrorCode.NoNode);
        Assert.Null(await missing.Soon());
        Task<ZnodeData?> refused = client.TryGetAsync("/telemetry-c");
        await connection.ReplyAsync(await connection.ExpectAsync(OpCode.GetData), CoordErrorCode.NoAuth);
        await Assert.ThrowsAnyAsync<CoordException>(() => refused.Soon());
        Task<Stat> set = client.SetAsync("/telemetry-b", default);
        await connection.ReplyAsync(await connection.ExpectAsync(OpCode.SetData), 1, Bodies.OfStat());
        await set.Soon();

        Assert.Contains(("coord/GetData", "/telemetry-a", null), spans);
        Assert.Contains(("coord/GetData", "/telemetry-c", (object?)"NoAuth"), spans);
        Assert.Contains(("coord/SetData", "/telemetry-b", null), spans);
        (double seconds, Dictionary<string, object?> tags) = Assert.Single(
            durations, duration => Equals(duration.Tags["rpc.method"], "coord/SetData") && IsOf(server, duration.Tags));
        Assert.True(seconds > 0);
        Assert.Equal(
            ["rpc.method", "rpc.response.status_code", "rpc.system.name", "server.address", "server.port"],
            tags.Keys.Order());
        Assert.Equal(("coord", "Ok", "127.0.0.1"),
            (tags["rpc.system.name"], tags["rpc.response.status_code"], tags["server.address"]));
        // Requests take milliseconds, and the default buckets begin with five seconds.
        Assert.True(buckets!.Count(bound => bound < 0.01) >= 4);
    }

    private static bool IsOf(FakeServer server, Dictionary<string, object?> tags) =>
        server.Address == $"{tags["server.address"]}:{tags["server.port"]}";
}
