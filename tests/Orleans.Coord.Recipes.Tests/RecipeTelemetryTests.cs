using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>What operators see of locks. Listeners hear the whole process, so these tests run alone.</summary>
[CollectionDefinition(nameof(RecipeTelemetryTests), DisableParallelization = true)]
[Collection(nameof(RecipeTelemetryTests))]
public sealed class RecipeTelemetryTests : WithOneServer, IDisposable
{
    private readonly ConcurrentQueue<string> _measured = new();
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly MeterListener _meters = new();
    private readonly ActivityListener _traces;

    public RecipeTelemetryTests()
    {
        _meters.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Name.StartsWith("coord.recipe.", StringComparison.Ordinal))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _meters.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Note(instrument, tags));
        _meters.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Note(instrument, tags));
        _meters.Start();
        ActivitySource.AddActivityListener(_traces = new()
        {
            ShouldListenTo = static source => source.Name.StartsWith("Orleans.Coord", StringComparison.Ordinal),
            Sample = static (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = _spans.Enqueue,
        });
    }

    public void Dispose()
    {
        _meters.Dispose();
        _traces.Dispose();
    }

    [Fact]
    public async Task A_lock_reports_each_outcome_and_no_path()
    {
        CoordLock mutex = Source.CreateLock("/l");
        CoordHandle first = await mutex.AcquireAsync();
        Assert.Null(await mutex.TryAcquireAsync());
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => mutex.AcquireAsync(new CancellationToken(true)));
        await first.DisposeAsync();
        CoordHandle second = await mutex.AcquireAsync();
        await Other.DeleteAsync(second.Path);
        await Eventually.TrueAsync(() => _measured.Contains("losses lock"), "the loss is counted");
        await second.DisposeAsync();
        await Other.CreateAsync("/closed", acl: [new(Permissions.Read, "world", "anyone")]);
        await Assert.ThrowsAsync<CoordException>(() => Source.CreateLock("/closed").AcquireAsync());

        Assert.Equal(
            [
                "hold lock lost", "hold lock released", "losses lock", "wait lock NoAuth error", "wait lock cancelled",
                "wait lock granted", "wait lock granted", "wait lock timeout",
            ],
            _measured.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Each_recipe_that_waits_or_holds_reports_it()
    {
        await (await Source.CreateReadWriteLock("/rw").AcquireReadAsync()).DisposeAsync();
        await (await Source.CreateReadWriteLock("/rw").AcquireWriteAsync()).DisposeAsync();
        await (await Source.CreateMultiLock(["/m"]).AcquireAsync()).DisposeAsync();
        await (await Source.CreateSemaphore("/s", 1).AcquireAsync()).DisposeAsync();
        await (await Source.CreateElection("/e", "me").CampaignAsync()).DisposeAsync();
        await (await Source.CreateGroup("/g").JoinAsync("me")).DisposeAsync();
        await Source.CreateQueue("/q").EnqueueAsync(default);
        await (await Source.CreateQueue("/q").TakeAsync()).CompleteAsync();
        await Source.CreateBarrier("/b").WaitAsync();
        await Source.CreateDoubleBarrier("/d", 1).EnterAsync();
        await Source.CreateLease("/lease").TryAcquireAsync("me", TimeSpan.FromHours(1));
        await Source.CreateLease("/lease").TryRenewAsync(fencingToken: 1);

        string[] holders = ["read_lock", "write_lock", "multi_lock", "semaphore", "election", "group", "queue"];
        Assert.Equal(
            [
                .. holders.SelectMany(static one => new[] { $"wait {one} granted", $"hold {one} released" }),
                "wait barrier granted", "wait double_barrier granted", "wait lease granted", "losses lease",
            ],
            _measured);
    }

    [Fact]
    public async Task A_healthy_lock_has_a_wait_and_a_hold_in_the_callers_trace_and_no_error()
    {
        await Other.CreateAsync("/l");
        using Activity order = new Activity("order").Start();
        CoordHandle held = await Source.CreateLock("/l").AcquireAsync();
        Assert.Same(order, Activity.Current);
        await held.DisposeAsync();
        Assert.Same(order, Activity.Current);

        await Eventually.TrueAsync(
            () => _spans.Count(static span => span.GetTagItem("rpc.response.status_code") is "NodeExists") == 2,
            "the client and the server report that the lock's path existed");
        Assert.DoesNotContain(_spans, span => span.TraceId == order.TraceId && span.Status == ActivityStatusCode.Error);
        Assert.Equal(
            [("coord.wait lock", "/l"), ("coord.hold lock", "/l")],
            _spans.Where(span => span.ParentSpanId == order.SpanId && span.GetTagItem("coord.recipe") is not null)
                .Select(static span => (span.DisplayName, (string)span.GetTagItem("coord.path")!)));
    }

    [Fact]
    public async Task A_holder_names_its_process_and_stamps_its_znode_only_after_a_long_wait()
    {
        var clock = new FakeTimeProvider();
        await using CoordDataSource source = Server.CreateDataSource(options =>
            (options.TimeProvider, options.OperationTimeout) = (clock, Timeout.InfiniteTimeSpan));
        CoordHandle first = await source.CreateLock("/l").AcquireAsync();
        Task<CoordHandle> waiting = source.CreateLock("/l").AcquireAsync();
        await ChildrenAsync("/l", 2);
        clock.Advance(TimeSpan.FromSeconds(2));
        await source.Current.SyncAsync();
        ZnodeData holder = await Other.GetAsync(first.Path);
        Assert.EndsWith($" on {Environment.MachineName}, pid {Environment.ProcessId}", Text(holder.Data));
        Assert.Equal(0, holder.Stat.Version);

        await first.DisposeAsync();
        await using CoordHandle second = await waiting.Soon();
        clock.Advance(TimeSpan.FromSeconds(1));
        await Eventually.TrueAsync(async () => (await Other.GetAsync(second.Path)).Stat.Version == 1, "it is stamped");
        Assert.Equal(Text(holder.Data), Text((await Other.GetAsync(second.Path)).Data));
        Assert.True(second.IsHeld);
    }

    private void Note(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags) => _measured.Enqueue(
        string.Join(' ', tags.ToArray().Select(static tag => tag.Value).Prepend(instrument.Name.Split('.')[2])));
}
