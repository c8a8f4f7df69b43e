namespace Orleans.Coord.Jute;

/// <summary>What a reply's code means, alike for clients and servers.</summary>
internal static class ErrorCodes
{
    /// <summary>
    /// Whether a code means that something went wrong. The others answer a question, such as whether a znode exists or
    /// has a version, and healthy recipes get them all the time.
    /// </summary>
    public static bool IsError(CoordErrorCode code) => code is not (
        CoordErrorCode.Ok or CoordErrorCode.NoNode or CoordErrorCode.NodeExists or CoordErrorCode.BadVersion
        or CoordErrorCode.NotEmpty);
}
