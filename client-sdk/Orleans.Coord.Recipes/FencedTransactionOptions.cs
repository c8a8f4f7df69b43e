using System.Data;

namespace Orleans.Coord.Recipes;

/// <summary>How a fenced transaction begins.</summary>
public sealed record FencedTransactionOptions
{
    /// <summary>The isolation level. By default it is Npgsql's, which is read committed.</summary>
    public IsolationLevel IsolationLevel { get; init; } = IsolationLevel.Unspecified;

    /// <summary>
    /// How long the transaction may wait for its next statement before the database ends it. This frees the rows of a
    /// frozen holder. By default it is the session's time-out, or the database's own limit if that is shorter.
    /// <see cref="Timeout.InfiniteTimeSpan"/> sets no limit.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">It is neither infinite nor from 1 ms to 24 days.</exception>
    public TimeSpan? IdleTimeout
    {
        get;
        init
        {
            if (value is { } limit && limit != Timeout.InfiniteTimeSpan)
            {
                ArgumentOutOfRangeException.ThrowIfLessThan(limit, TimeSpan.FromMilliseconds(1), nameof(IdleTimeout));
                ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, TimeSpan.FromDays(24), nameof(IdleTimeout));
            }

            field = value;
        }
    }
}
