using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Orleans.Coord.Grains;

/// <summary>
/// Counts and logs the calls and connections of Orleans clients that a limit has refused or ended. A flood causes
/// thousands of them, so the log gets each reason only once in ten seconds.
/// </summary>
public sealed partial class GrainRefusals
{
    private const long PeriodMs = 10_000;
    private const int MostLines = 10;

    private readonly HashSet<string> _logged = [];
    private long _periodEndMs;
    private long _count;

    /// <summary>How many there were since the start.</summary>
    public long Count => Interlocked.Read(ref _count);

    internal ILogger Logger { get; set; } = NullLogger.Instance;

    /// <summary>Counts one that has a log line of its own.</summary>
    public void Add() => Interlocked.Increment(ref _count);

    /// <summary>Counts one, and logs why.</summary>
    /// <param name="reason">Completes the line "Refused an Orleans client: …".</param>
    public void Add(string reason)
    {
        Add();
        Log(reason);
    }

    /// <summary>Counts and logs a session that was disconnected because it kept a budget short.</summary>
    internal void AddEvicted(string reason)
    {
        Add();
        // A flood of refusals must not hide this line.
        if (IsNews(reason, int.MaxValue))
        {
            Evicted(Logger, reason);
        }
    }

    /// <summary>Logs one that the replica counts itself.</summary>
    internal void Log(string reason)
    {
        if (IsNews(reason, MostLines))
        {
            Refused(Logger, reason);
        }
    }

    /// <summary>Logs that the replica has failed to serve a session. The replica counts that itself.</summary>
    internal void LogFault(string reason)
    {
        // Refusals cannot use up the lines for faults.
        if (IsNews(reason, 2 * MostLines))
        {
            Fault(Logger, reason);
        }
    }

    private bool IsNews(string reason, int mostLines)
    {
        lock (_logged)
        {
            if (Environment.TickCount64 >= _periodEndMs)
            {
                _periodEndMs = Environment.TickCount64 + PeriodMs;
                _logged.Clear();
            }

            return _logged.Count < mostLines && _logged.Add(reason);
        }
    }

    [LoggerMessage(
        417, LogLevel.Warning,
        "Disconnected a session over Orleans: {Reason}. Check whether that client hangs, or raise the setting")]
    private static partial void Evicted(ILogger logger, string reason);

    [LoggerMessage(
        421, LogLevel.Warning,
        "Refused an Orleans client: {Reason}. Make it request less, or see the limit in docs/reference/limits.md")]
    private static partial void Refused(ILogger logger, string reason);

    [LoggerMessage(
        422, LogLevel.Error,
        "Closed a session over Orleans: {Reason}. This is a fault in the replica. Other sessions are not affected. "
        + "Please report it")]
    private static partial void Fault(ILogger logger, string reason);
}
