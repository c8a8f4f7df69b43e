using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Tests;

/// <summary>An application's loggers and listeners cannot stop its server. Listeners see the whole process.</summary>
[CollectionDefinition(nameof(BrokenObserverTests), DisableParallelization = true)]
[Collection(nameof(BrokenObserverTests))]
public sealed class BrokenObserverTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_server_serves_although_its_logger_hangs_or_throws(bool hangs)
    {
        using var log = new BrokenLog(hangs);
        await using CoordServer server =
            await Task.Run(() => CoordServer.StartAsync(new() { InMemory = true, LoggerFactory = log })).Soon();
        await WriteUntilAsync(server, () => log.Calls > 0);
        log.Dispose();
    }

    [Fact]
    public async Task A_server_serves_although_a_listener_to_its_meter_throws()
    {
        int calls = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, own) =>
        {
            if (instrument.Meter.Name == Gateway.CoordMeter.Name)
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, _, _, _) => Fail(ref calls));
        listener.Start();
        await using CoordServer server = await CoordServer.StartAsync(new() { InMemory = true });
        await WriteUntilAsync(server, () => calls > 10);
    }

    [Fact]
    public async Task A_server_serves_although_a_listener_to_its_spans_throws()
    {
        int calls = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name.StartsWith("Orleans.Coord", StringComparison.Ordinal),
            Sample = (ref ActivityCreationOptions<ActivityContext> span) =>
                span.Kind == ActivityKind.Server ? Fail(ref calls) : ActivitySamplingResult.AllDataAndRecorded,
        };
        ActivitySource.AddActivityListener(listener);
        await using CoordServer server = await CoordServer.StartAsync(new() { InMemory = true });
        await WriteUntilAsync(server, () => calls > 10);
    }

    private static ActivitySamplingResult Fail(ref int calls) =>
        throw new InvalidOperationException($"Failure {Interlocked.Increment(ref calls)} of the application");

    private static async Task WriteUntilAsync(CoordServer server, Func<bool> hasFailed)
    {
        await using CoordClient client = await PatientClient.ConnectAsync(server.ConnectionString);
        await Eventually.TrueAsync(
            async () =>
            {
                await client.CreateAsync("/before", mode: CreateMode.PersistentSequential);
                return hasFailed();
            },
            "the application's code to fail");
        await client.CreateAsync("/after");
    }

    private sealed class BrokenLog(bool hangs) : ILoggerFactory, ILogger
    {
        private readonly TaskCompletionSource _released = new();

        public int Calls { get; private set; }

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose() => _released.TrySetResult();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            Calls++;
            (hangs ? _released.Task : throw new IOException("No space left on device")).Wait();
        }
    }
}
