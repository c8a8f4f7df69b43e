using System.Text.RegularExpressions;
using System.Threading.RateLimiting;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Leaves out repeated log lines. The same line, apart from ports, is written a few times at once, and then every ten
/// seconds. Before it, another line says how many were left out. An event whose lines differ is limited too, at a
/// higher rate. Critical lines and debug lines always pass. Every line of a server comes through here, so no port
/// needs a limit of its own.
/// </summary>
internal sealed partial class CalmLoggers(ILoggerFactory inner, TimeProvider time) : ILoggerFactory
{
    private const int MostKept = 1000;
    private const int WarningsAtOnce = 3;
    private const int NewsAtOnce = 20;
    private const int MostChars = 32_000;
    private const int MostComparedChars = 1000;
    private const int LinesOfEventAtOnce = 30;
    private const int LinesOfEventPerPeriod = 5;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Category, int Event, string Text), Allowance> _lines = [];
    private readonly Dictionary<(string Category, int Event), Allowance> _events = [];

    /// <summary>The time after which a repeated line is written again.</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromSeconds(10);

    public ILogger CreateLogger(string categoryName) =>
        new Calm(this, inner.CreateLogger(categoryName), categoryName);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose() => inner.Dispose();

    // How many similar lines were left out before this one is written; null if this one is left out too.
    private long? Judge(string category, int id, string text, bool isNews, out long seconds)
    {
        string key = Port().Replace(text[..Math.Min(text.Length, MostComparedChars)], ":*");
        long now = time.GetTimestamp();
        lock (_gate)
        {
            if (_lines.Count >= MostKept)
            {
                // So many different lines are not a repetition.
                _lines.Clear();
            }

            int atOnce = isNews ? NewsAtOnce : WarningsAtOnce;
            Allowance line = Find(_lines, (category, id, key), atOnce, perPeriod: 1);
            Allowance ofEvent = Find(_events, (category, id), LinesOfEventAtOnce, LinesOfEventPerPeriod);
            seconds = (long)time.GetElapsedTime(line.WrittenAt, now).TotalSeconds;
            if ((!line.HasToken() ? line : !ofEvent.HasToken() ? ofEvent : null) is { } spent)
            {
                spent.Held++;
                return null;
            }

            long before = line.Held + ofEvent.Held;
            line.Take(now);
            ofEvent.Take(now);
            return before;
        }
    }

    private Allowance Find<TKey>(Dictionary<TKey, Allowance> all, TKey key, int atOnce, int perPeriod)
        where TKey : notnull
    {
        if (!all.TryGetValue(key, out Allowance? found))
        {
            // Without a timer of its own, a bucket is refilled when it is asked, and needs no disposal.
            var bucket = new TokenBucketRateLimiter(new()
            {
                TokenLimit = atOnce, TokensPerPeriod = perPeriod, ReplenishmentPeriod = Period,
                AutoReplenishment = false,
            });
            all[key] = found = new Allowance(bucket) { WrittenAt = time.GetTimestamp() };
        }

        return found;
    }

    [GeneratedRegex(@"(?<=[\d\]a-zA-Z]):\d+")]
    private static partial Regex Port();

    private sealed class Allowance(TokenBucketRateLimiter bucket)
    {
        public long Held { get; set; }

        public long WrittenAt { get; set; }

        public bool HasToken() => bucket.TryReplenish() && bucket.GetStatistics()!.CurrentAvailablePermits > 0;

        public void Take(long now)
        {
            bucket.AttemptAcquire().Dispose();
            (WrittenAt, Held) = (now, 0);
        }
    }

    private sealed class Calm(CalmLoggers owner, ILogger inner, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (!inner.IsEnabled(logLevel))
            {
                return;
            }

            if (logLevel is not (LogLevel.Information or LogLevel.Warning or LogLevel.Error))
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
                return;
            }

            // Orleans logs several stack traces for each call that meets a silo as it leaves. The caller gets the same
            // exception, and says what it means.
            if (category is "Polly" or "Orleans.Messaging" && exception?.GetType().Name == "SiloUnavailableException")
            {
                return;
            }

            string text = formatter(state, null);
            // Orleans logs the keys of grains, and a client may choose megabytes.
            bool isTooLong = text.Length > MostChars;
            text = isTooLong ? text[..MostChars] + " ..." : text;
            // The same text may come with another exception, and the same exception with another stack.
            long? held = owner.Judge(
                category, eventId.Id, text + exception?.Message,
                isNews: logLevel == LogLevel.Information || exception is not null, out long seconds);
            if (held is null)
            {
                return;
            }

            if (held > 0)
            {
                SiloLog.RepeatsSuppressed(inner, held.Value, seconds, eventId.Id, category, text);
            }

            if (isTooLong)
            {
                inner.Log(logLevel, eventId, text, exception, static (shortened, _) => shortened);
            }
            else
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
