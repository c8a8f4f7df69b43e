using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Makes each log line say which namespace it belongs to, by the end of its category. .NET keeps each category for
/// ever, so after many names, further ones go in front of the message instead.
/// </summary>
internal sealed class NamespaceLoggers(ILoggerFactory loggers)
{
    private readonly HashSet<string> _names = [];

    /// <summary>The loggers of a namespace. One task at a time calls this.</summary>
    public ILoggerFactory Of(string name) => new Factory(
        loggers, name, _names.Contains(name) || (_names.Count < CatalogEditor.MostNamespaces && _names.Add(name)));

    private sealed class Factory(ILoggerFactory loggers, string name, bool hasCategories) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => hasCategories
            ? loggers.CreateLogger($"{categoryName}.{name}")
            : new Prefixed(loggers.CreateLogger(categoryName), name);

        public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

        public void Dispose()
        {
            // The loggers belong to the silo.
        }
    }

    private sealed class Prefixed(ILogger logger, string name) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            logger.Log(logLevel, eventId, state, exception, (own, error) => $"[{name}] {formatter(own, error)}");
    }
}
