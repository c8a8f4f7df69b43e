namespace Orleans.Coord.Testing;

/// <summary>A wall clock that somebody can set, while time goes on.</summary>
public sealed class ShiftedClock(TimeProvider real) : TimeProvider
{
    public int Days { get; set; }

    public override long TimestampFrequency => real.TimestampFrequency;

    public override long GetTimestamp() => real.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => real.GetUtcNow().AddDays(Days);
}
