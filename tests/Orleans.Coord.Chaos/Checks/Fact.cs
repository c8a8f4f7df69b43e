using System.Globalization;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>
/// An operation of another process, which prints it as <c>fact KIND BEGUN ENDED NAME VALUE TOKEN</c>. The times are
/// nanoseconds of the machine's monotonic clock, which all processes share.
/// </summary>
internal sealed record Fact(int Silo, string Kind, long Begun, long Ended, string Name, long Value, long Token = 0)
{
    /// <summary>Null if the line is no fact.</summary>
    public static Fact? Parse(int silo, string? line) =>
        line?.Split(' ') is ["fact", var kind, var begun, var ended, var name, var value, var token]
            ? new Fact(silo, kind, Number(begun), Number(ended), name, Number(value), Number(token))
            : null;

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
