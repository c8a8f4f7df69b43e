using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Keeps an application's loggers out of the replica's turns. .NET's console logger waits while nobody reads its
/// output, and a file logger may throw on a full disk.
/// </summary>
internal sealed class QueuedLoggers(ILoggerFactory inner) : ILoggerFactory
{
    private readonly OutputQueue _queue =
        new(lost => SiloLog.LinesLost(inner.CreateLogger("Orleans.Coord.Silo"), lost));

    public ILogger CreateLogger(string categoryName) => new Queued(inner.CreateLogger(categoryName), _queue);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    /// <inheritdoc cref="OutputQueue.FlushAsync"/>
    public Task FlushAsync() => _queue.FlushAsync();

    public void Dispose()
    {
        // The application owns its loggers.
    }

    private sealed class Queued(ILogger inner, OutputQueue queue) : ILogger
    {
        // A scope would have ended before its lines are written.
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            // A copy, because the caller may reuse its state.
            var line = new Line(state as IEnumerable<KeyValuePair<string, object?>> ?? [], formatter(state, exception));
            queue.Add(() => inner.Log(logLevel, eventId, line, exception, static (line, _) => line.ToString()));
        }
    }

    private sealed class Line(IEnumerable<KeyValuePair<string, object?>> values, string text)
        : List<KeyValuePair<string, object?>>(values)
    {
        public override string ToString() => text;
    }
}
