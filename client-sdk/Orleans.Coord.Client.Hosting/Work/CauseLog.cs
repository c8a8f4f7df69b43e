namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Decides which errors are logged. One cause, such as a database that is away, fails thousands of keys. It is logged
/// once, and again every ten minutes while it lasts. Safe for concurrent use.
/// </summary>
internal sealed class CauseLog(TimeProvider clock)
{
    private static readonly TimeSpan Silence = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();

    // A message may name the key, so it is no part of the cause.
    private readonly Dictionary<(string Subject, Type? Type, CoordErrorCode? Code), long> _loggedAt = [];

    /// <summary>Whether to log an error.</summary>
    /// <param name="subject">What has failed, such as a class. It must not name a key.</param>
    /// <param name="error">The error; null if the subject says it all.</param>
    public bool IsNew(string subject, Exception? error)
    {
        (string, Type?, CoordErrorCode?) cause = (subject, error?.GetType(), (error as CoordException)?.Code);
        lock (_gate)
        {
            if (_loggedAt.TryGetValue(cause, out long last) && clock.GetElapsedTime(last) < Silence)
            {
                return false;
            }

            _loggedAt[cause] = clock.GetTimestamp();
            return true;
        }
    }
}
