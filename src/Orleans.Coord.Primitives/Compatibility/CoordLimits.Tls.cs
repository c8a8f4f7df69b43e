using System.ComponentModel;

namespace Orleans.Coord;

public static partial class CoordLimits
{
    /// <summary>No longer a limit.</summary>
    [Obsolete("Only MaxTlsHandshakeBytes limits a TLS hello.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxTlsAuthoritiesBytes = 4 << 10;

    /// <summary>No longer a limit.</summary>
    [Obsolete("Use MaxTlsBytesWithoutData.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxEmptyTlsRecords = 1024;
}
