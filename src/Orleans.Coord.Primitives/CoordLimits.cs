using System.ComponentModel;

namespace Orleans.Coord;

/// <summary>
/// The fixed limits. Limits that operators can change are settings. Each has a <see cref="LimitAttribute"/>, so
/// that docs/reference/limits.md names it. A part of the system adds its limits in a file of its own.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class CoordLimits
{
    /// <summary>
    /// Frames of this many bytes or more close the connection (ZooKeeper's <c>jute.maxbuffer</c> default).
    /// </summary>
    [Limit(LimitTopic.Requests, "bytes", "The connection is closed. Setting `MaxFrameBytes` changes it")]
    public const int DefaultMaxFrameBytes = 1_048_576;

    /// <summary>Size of a client's first frame, the connect request. It has 28 bytes and the password.</summary>
    [Limit(LimitTopic.Requests, "bytes", "The connection is closed")]
    public const int MaxConnectBytes = 1024;

    /// <summary>Length of a session's password.</summary>
    [Limit(LimitTopic.Requests, "bytes", "A password with another length is wrong")]
    public const int PasswordBytes = 16;

    /// <summary>Digits in the name of a sequential znode, without the sign.</summary>
    [Limit(LimitTopic.State, "digits", "The number wraps to the lowest negative one, as in ZooKeeper")]
    public const int SequenceDigits = 10;

    /// <summary>The longest time to live of a TTL znode (ZooKeeper: 2^40 − 1).</summary>
    [Limit(LimitTopic.Writes, "ms", "`BADARGUMENTS`")]
    public const long MaxTtlMs = (1L << 40) - 1;
}
