namespace Orleans.Coord.Recipes;

/// <summary>What a queue's consumer does with an entry whose work fails.</summary>
public sealed record CoordQueueOptions
{
    private static readonly TimeSpan LongestDelay = TimeSpan.FromMilliseconds(int.MaxValue);

    /// <summary>
    /// How long an entry that was not completed waits before anybody can take it again. Meanwhile consumers take the
    /// entries behind it. By default the second attempt comes at once, the third after 1 s, and each later one after
    /// twice the time, up to a minute. The wait ends early if this consumer's session ends.
    /// </summary>
    public TimeSpan? RetryDelay { get; init; }

    /// <summary>
    /// The path of another queue. An entry moves there after <see cref="MaxAttempts"/> attempts. Null, the default,
    /// repeats an entry for ever.
    /// </summary>
    public string? DeadLetterPath { get; init; }

    /// <summary>
    /// How often an entry is taken before it moves to <see cref="DeadLetterPath"/>, which it needs. Default 10. An
    /// attempt whose consumer crashed counts too.
    /// </summary>
    public int? MaxAttempts { get; init; }

    internal bool IsLast(int attempt) => DeadLetterPath is not null && attempt >= (MaxAttempts ?? 10);

    internal TimeSpan DelayAfter(int attempt) =>
        RetryDelay ?? TimeSpan.FromSeconds(attempt < 2 ? 0 : Math.Min(60, Math.Pow(2, attempt - 2)));

    internal void Validate(string path)
    {
        // A retry on the next day is a sensible wish, unlike one after several days.
        if (RetryDelay != TimeSpan.FromDays(1))
        {
            Durations.RefuseDays(RetryDelay, nameof(RetryDelay), "To wait for days, use EnqueueAfterAsync.");
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(RetryDelay ?? default, TimeSpan.Zero, nameof(RetryDelay));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(RetryDelay ?? default, LongestDelay, nameof(RetryDelay));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxAttempts ?? 1, 1, nameof(MaxAttempts));
        if (DeadLetterPath is null ? MaxAttempts is not null : Paths.Checked(DeadLetterPath) == path)
        {
            throw new ArgumentException(
                $"The queue at {path} needs another queue's path as its {nameof(DeadLetterPath)}, for entries that "
                + "have had all their attempts");
        }
    }
}
