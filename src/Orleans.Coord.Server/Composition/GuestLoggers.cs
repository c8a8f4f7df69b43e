using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// Lowers the levels of a <see cref="GuestSilo"/>'s messages. The application knows nothing of Orleans, which tells of
/// a start in hundreds of lines, and of each deployment in warnings. What a user must know, we say in our own words.
/// </summary>
/// <remarks>A filter would not do, because it would override the levels that the application has set.</remarks>
internal sealed class GuestLoggers(ILoggerFactory inner) : ILoggerFactory
{
    // That the silo starts, and that it has taken or given up the log.
    private static readonly int[] _routine = [400, 1440, 1441];

    public ILogger CreateLogger(string categoryName) => new Lowered(
        inner.CreateLogger(categoryName), categoryName.StartsWith("Orleans.Coord.", StringComparison.Ordinal));

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
        // The application owns its loggers.
    }

    private sealed class Lowered(ILogger inner, bool isOurs) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(LevelOf(logLevel, default));

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            LogLevel level = LevelOf(logLevel, eventId);
            inner.Log(level, eventId, state, exception, formatter);
        }

        private LogLevel LevelOf(LogLevel level, EventId id) => level switch
        {
            _ when isOurs => _routine.Contains(id.Id) ? LogLevel.Debug : level,
            LogLevel.Information or LogLevel.Warning or LogLevel.Error => LogLevel.Debug,
            LogLevel.Debug => LogLevel.Trace,
            _ => level,
        };
    }
}
