using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client;

/// <summary>
/// Passes messages on to the application's logger. If that throws, heartbeats and reconnects must continue.
/// </summary>
/// <param name="inner">The application's logger.</param>
/// <param name="isQuiet">Whether connections come and go by design. Only errors keep their level then.</param>
internal sealed class SafeLogger(ILogger inner, bool isQuiet = false) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => inner.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(LevelOf(logLevel));

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        try
        {
            LogLevel level = LevelOf(logLevel);
            inner.Log(level, eventId, state, exception, formatter);
        }
        catch (Exception)
        {
            // The logger that failed is the only place where this could be reported.
        }
    }

    private LogLevel LevelOf(LogLevel level) =>
        isQuiet && level is LogLevel.Information or LogLevel.Warning ? LogLevel.Debug : level;
}
