using Microsoft.Extensions.Logging;

namespace Fenced.Application;

/// <summary>
/// Tells a flow of control which step it has reached. One step is inside <c>BeginTransactionAsync</c>: the database has
/// granted the advisory lock, and the tree has not been asked yet. Npgsql's log shows that moment.
/// </summary>
internal sealed class Steps : ILoggerFactory, ILogger
{
    private static readonly AsyncLocal<Action<string>?> Listener = new();

    public static void Listen(Action<string> listener) => Listener.Value = listener;

    public static void Reach(string step) => Listener.Value?.Invoke(step);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (eventId.Id == Npgsql.NpgsqlEventId.CommandExecutionCompleted
            && formatter(state, exception).Contains("pg_try_advisory_xact_lock_shared", StringComparison.Ordinal))
        {
            Reach("locked");
        }
    }

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Debug;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
