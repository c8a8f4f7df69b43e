using System.ComponentModel;

namespace Orleans.Coord.Tcp;

public sealed partial record PeerTransportOptions
{
    /// <summary>Has no effect.</summary>
    [Obsolete("A server limits all its log lines in one place. Without one, limit them in the logger.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int MaxLogLinesPerSecond { get; init; } = 20;
}
