using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Orleans.Coord.Runtime.Figures;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>The form of the log's lines, and which of them are written.</summary>
public sealed class LogTests : IDisposable
{
    private readonly TestLog _log = new();
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void A_line_that_repeats_apart_from_its_port_is_written_three_times()
    {
        ILogger logger = Calm(TimeSpan.FromDays(1));
        for (int port = 40000; port < 40123; port++)
        {
            Log(logger, LogLevel.Warning, $"Refused 127.0.0.1:{port}: another ensemble");
        }

        Log(logger, LogLevel.Warning, "Refused 127.0.0.2:40000: another ensemble");
        Assert.Equal(4, _log.Lines.Count);
    }

    [Fact]
    public async Task A_repeated_line_is_written_again_later_with_the_number_held_back()
    {
        ILogger logger = Calm(TimeSpan.FromMilliseconds(200));
        int calls = 0;
        await Eventually.TrueAsync(
            () =>
            {
                for (int i = 0; i < 1000; i++, calls++)
                {
                    Log(logger, LogLevel.Warning, "Refused");
                }

                return _log.Lines.Any(static line => line.Text.Contains("more lines like this one were left out"));
            },
            "the line is written again");
        Assert.InRange(_log.Lines.Count, 5, calls - 1);
    }

    [Fact]
    public void A_line_of_megabytes_is_cut_short()
    {
        ILogger logger = Calm(TimeSpan.FromDays(1));
        Log(logger, LogLevel.Warning, new string('k', 2_000_000));
        Assert.InRange(Assert.Single(_log.Lines).Text.Length, 1000, 40_000);
    }

    [Fact]
    public void An_event_in_a_hundred_forms_is_held_back_too_but_news_faults_and_details_pass()
    {
        ILogger logger = Calm(TimeSpan.FromDays(1));
        for (int i = 0; i < 100; i++)
        {
            Log(logger, LogLevel.Warning, $"Refused member {i}");
        }

        Assert.Equal(30, _log.Lines.Count);
        for (int i = 0; i < 9; i++)
        {
            Log(logger, LogLevel.Debug, "detail");
            Log(logger, LogLevel.Critical, "end");
            logger.Log(LogLevel.Error, new EventId(222), "fault", new IOException("x"), (state, _) => state);
            logger.Log(LogLevel.Information, new EventId(387), "stands in", null, (state, _) => state);
        }

        Assert.Equal(66, _log.Lines.Count);
    }

    [Theory]
    [InlineData(100071)]
    [InlineData(0)]
    public void Faults_that_a_client_can_repeat_do_not_fill_the_disk(int id)
    {
        ILogger logger = Calm(TimeSpan.FromDays(1));
        for (int i = 0; i < 1000; i++)
        {
            var fault = new TimeoutException($"call {i % 2}");
            logger.Log(LogLevel.Error, new EventId(id), $"no answer from {i / 10}", fault, (state, _) => state);
        }

        Assert.Equal(30, _log.Lines.Count);
    }

    [Theory]
    [InlineData(60, 0, 0)]
    [InlineData(20, 360, 1)]
    [InlineData(-1, 361, 1)]
    public void A_certificate_near_its_end_is_told_of_once_a_day(int days, int id, int lines)
    {
        var oversight = new Oversight(
            _log, new SiloMeters(), "/data", () => [("clients", _time.GetUtcNow().UtcDateTime.AddDays(days))], _time);
        oversight.Look();
        oversight.Look();
        Assert.Equal(lines, _log.Lines.Count(line => line.Id == id || id == 0));
        _time.Advance(TimeSpan.FromDays(1));
        oversight.Look();
        Assert.Equal(2 * lines, _log.Lines.Count(line => line.Id == id || id == 0));
    }

    [Fact]
    public async Task A_sync_that_hangs_is_told_of_while_it_hangs_and_after_it()
    {
        var meters = new SiloMeters();
        var oversight = new Oversight(_log, meters, "/data", () => [], _time);
        Wal.ISyncMeter sync = meters;
        sync.Begin();
        sync.End();
        oversight.Look();
        Assert.Empty(_log.Lines);
        sync.Begin();
        await Eventually.TrueAsync(() => meters.SyncUnderWay > Oversight.SlowSync, "a second to pass");
        oversight.Look();
        oversight.Look();
        Assert.Equal([350], _log.Lines.Select(line => line.Id));
        sync.End();
        oversight.Look();
        oversight.Look();
        Assert.Equal([350, 351], _log.Lines.Select(line => line.Id));
    }

    [Fact]
    public async Task A_slow_store_is_not_blamed_on_a_disk()
    {
        var meters = new SiloMeters();
        var oversight = new Oversight(_log, meters, "/coord", () => [], _time) { IsInStore = true };
        Wal.ISyncMeter sync = meters;
        sync.Begin();
        await Eventually.TrueAsync(() => meters.SyncUnderWay > Oversight.SlowSync, "a second to pass");
        oversight.Look();
        sync.End();
        oversight.Look();
        Assert.Equal([352], _log.Lines.Select(line => line.Id));
    }

    [Fact]
    public void Checks_and_warnings_go_on_after_the_clock_is_set_back()
    {
        var clock = new ShiftedClock(_time) { Days = 365 };
        ILogger logger = new CalmLoggers(_log, clock).CreateLogger("Orleans.Coord.Replica");
        var oversight = new Oversight(logger, new SiloMeters(), "/data", () => [("clients", default)], clock);
        oversight.Look();
        clock.Days = 0;
        _time.Advance(TimeSpan.FromDays(1));
        oversight.Look();
        Assert.Equal(2, _log.Count(361));
    }

    [Theory]
    [InlineData("Polly", 1)]
    [InlineData("Orleans.Messaging", 1)]
    [InlineData("Orleans.Coord.Grid", 2)]
    public void Orleans_logs_no_stack_trace_for_a_call_to_a_silo_that_leaves(string category, int lines)
    {
        ILogger logger = new CalmLoggers(new AnyCategory(_log), _time).CreateLogger(category);
        foreach (Exception error in new Exception[] { new SiloUnavailableException("It leaves."), new IOException() })
        {
            logger.Log(LogLevel.Error, new EventId(3), "A call failed", error, (state, _) => state);
        }

        Assert.Equal(lines, _log.Count(3));
    }

    [Fact]
    public async Task A_blocked_output_keeps_a_limited_number_of_lines_and_reports_the_rest()
    {
        using var gate = new Barrier(2);
        long written = 0, lost = 0;
        var queue = new OutputQueue(count => lost += count);
        queue.Add(() =>
        {
            gate.SignalAndWait();
            gate.SignalAndWait();
        });
        gate.SignalAndWait();
        for (int i = 0; i < OutputQueue.MostWaiting + 7; i++)
        {
            queue.Add(() => written++);
        }

        gate.SignalAndWait();
        await Eventually.TrueAsync(() => written >= OutputQueue.MostWaiting, "the lines");
        Assert.Equal(7, lost);
    }

    [Fact]
    public void A_process_that_did_not_run_says_so()
    {
        var oversight = new Oversight(_log, new SiloMeters(), "/data", () => [], _time);
        oversight.HasWaited(TimeSpan.FromSeconds(1.5));
        Assert.Empty(_log.Lines);
        oversight.HasWaited(TimeSpan.FromSeconds(30.9));
        Assert.StartsWith(
            "This process did not run for 30 s", Assert.Single(_log.Lines).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, true, false, true, false)]
    [InlineData(1, true, true, true, true)]
    [InlineData(2, true, true, false, true, true)]
    public async Task A_clock_is_reported_once_if_it_stays_wrong(int lines, params bool[] isWrong)
    {
        var checks = new Queue<bool>(isWrong);
        var oversight = new Oversight(_log, new SiloMeters(), "/data", () => [], _time)
        {
            ClocksFarOff = () => Task.FromResult<IReadOnlyList<(ReplicaId, long)>>(
                checks.Dequeue() ? [(new ReplicaId(2), -25_000)] : []),
        };
        while (checks.Count > 0)
        {
            await oversight.LookAtClocksAsync();
            _time.Advance(TimeSpan.FromSeconds(10));
        }

        Assert.Equal(lines, _log.Lines.Count(line => line.Id == 362));
    }

    public void Dispose() => _log.Dispose();

    private ILogger Calm(TimeSpan period) =>
        new CalmLoggers(_log, _time) { Period = period }.CreateLogger("Orleans.Coord.Tcp");

    private static void Log(ILogger logger, LogLevel level, string text) =>
        logger.Log(level, new EventId(220), text, null, (state, _) => state);

    private sealed class AnyCategory(TestLog log) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void AddProvider(ILoggerProvider provider) => log.AddProvider(provider);

        public void Dispose() => log.Dispose();
    }
}
