namespace Orleans.Coord.Recipes;

/// <summary>
/// How long a candidate waits before it runs for leader again. The wait grows with the number of terms in a row that
/// ended quickly.
/// </summary>
internal sealed class TermPace
{
    /// <summary>The wait after a first short term. It doubles with each further one.</summary>
    public static readonly TimeSpan First = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest wait. A term that lasts this long does not count as short.</summary>
    public static readonly TimeSpan Most = TimeSpan.FromSeconds(10);

    private TimeSpan _last;

    /// <param name="term">The time from the start of the candidacy to the end of the term.</param>
    public TimeSpan DelayAfter(TimeSpan term)
    {
        TimeSpan next = _last == TimeSpan.Zero ? First : 2 * _last;
        _last = term >= Most ? TimeSpan.Zero : next < Most ? next : Most;
        return _last;
    }
}
