using System.Globalization;

namespace Orleans.Coord.Client;

/// <summary>Durations in settings. .NET reads the text <c>5</c> as five days, which nobody means.</summary>
internal static class Durations
{
    /// <summary>The forms that <see cref="Parse"/> reads, for error messages.</summary>
    public const string Forms = "500ms, 2s or 00:00:02";

    /// <summary>Returns null if the text has another form, or is a number without a unit.</summary>
    public static TimeSpan? Parse(string? text) => text?.Trim() switch
    {
        "0" => TimeSpan.Zero,
        [.. string number, 'm', 's'] => FromMs(number, 1),
        [.. string number, 's'] => FromMs(number, 1000),
        { } other when other.Contains(':', StringComparison.Ordinal)
            && TimeSpan.TryParse(other, CultureInfo.InvariantCulture, out TimeSpan time) => time,
        _ => null,
    };

    /// <summary>
    /// For options that never need days. An application can bind them by itself, and then we never see the text. So
    /// this looks at the value.
    /// </summary>
    /// <param name="value">The option's value.</param>
    /// <param name="option">Its name.</param>
    /// <param name="otherwise">What to do if a long time was meant: a sentence.</param>
    /// <exception cref="ArgumentException">It is a whole number of days.</exception>
    public static void RefuseDays(TimeSpan? value, string option, string otherwise = "")
    {
        if (value is { Days: > 0 and int days } && value == TimeSpan.FromDays(days))
        {
            throw new ArgumentException(
                $"{option} is {days} days. In a setting, a number without a unit counts as days. If you meant seconds, "
                + $"write {TimeSpan.FromSeconds(days)}. {otherwise}".TrimEnd(),
                option);
        }
    }

    private static TimeSpan? FromMs(string number, int unitMs) =>
        decimal.TryParse(
            number.TrimEnd(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal count)
        && count <= int.MaxValue
            ? TimeSpan.FromMilliseconds((double)(count * unitMs))
            : null;
}
