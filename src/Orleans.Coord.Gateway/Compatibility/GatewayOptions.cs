using System.ComponentModel;

namespace Orleans.Coord.Gateway;

/// <content>What programs written against earlier releases use.</content>
public sealed partial record GatewayOptions
{
    /// <summary>Has no effect.</summary>
    [Obsolete("LargeRequestBytes has no effect.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MinLargeRequestBytes = 64 * 1024;

    /// <summary>Has no effect.</summary>
    [Obsolete("All requests share one budget, MaxLargeRequestsBytes.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int LargeRequestBytes { get; init; }

    /// <summary>Has no effect.</summary>
    [Obsolete("All unsent output shares one budget, UnsentBytesOfAll.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int UnsentBytesToClose { get; init; } = 64 * 1024 * 1024;

    /// <summary>Has no effect.</summary>
    [Obsolete("A server limits all its log lines in one place. Without one, limit them in the logger.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int MaxLogLinesPerSecond { get; init; } = 20;
}
