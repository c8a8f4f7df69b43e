using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client;

/// <summary>
/// Warns of durations that were probably written without a unit: .NET's configuration reads <c>5</c> as five days. An
/// application can bind options by itself, and then we never see the text. So this looks at the value.
/// </summary>
internal static partial class BareDurations
{
    // Options are checked again for each session and each recipe, but one warning is enough.
    private static readonly ConditionalWeakTable<ILoggerFactory, ConcurrentDictionary<string, bool>> Warned = new();

    public static void Warn(ILoggerFactory? logs, string option, TimeSpan? value)
    {
        if (logs is not null && value is { Days: > 0 and int days } && value == TimeSpan.FromDays(days)
            && Warned.GetOrCreateValue(logs).TryAdd(option, true))
        {
            LogDays(new SafeLogger(logs.CreateLogger<CoordClient>()), option, days, TimeSpan.FromSeconds(days));
        }
    }

    [LoggerMessage(1470, LogLevel.Warning,
        "{Option} is {Days} days. In a setting, a number without a unit counts as days. If you meant seconds, write "
        + "{Spelling}")]
    private static partial void LogDays(ILogger logger, string option, int days, TimeSpan spelling);
}
