namespace Orleans.Coord.Gateway;

/// <summary>What some requests count for in each limit of the <see cref="SharedIntake"/>.</summary>
internal readonly record struct IntakeShare(int Requests, int SmallBytes, int AheadBytes, int LargeBytes)
{
    public static IntakeShare operator +(IntakeShare a, IntakeShare b) => new(
        a.Requests + b.Requests, a.SmallBytes + b.SmallBytes, a.AheadBytes + b.AheadBytes, a.LargeBytes + b.LargeBytes);

    public static IntakeShare operator -(IntakeShare a, IntakeShare b) => new(
        a.Requests - b.Requests, a.SmallBytes - b.SmallBytes, a.AheadBytes - b.AheadBytes, a.LargeBytes - b.LargeBytes);

    /// <summary>The lower one of each pair of figures.</summary>
    public static IntakeShare Min(IntakeShare a, IntakeShare b) => new(
        Math.Min(a.Requests, b.Requests), Math.Min(a.SmallBytes, b.SmallBytes), Math.Min(a.AheadBytes, b.AheadBytes),
        Math.Min(a.LargeBytes, b.LargeBytes));
}
