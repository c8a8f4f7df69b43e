using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// Limits the messages from other members that wait for the replica. Beyond the limit, messages are dropped. Members
/// expect links to lose messages, and the replica is hopelessly behind by then. One sender gets at most half of the
/// room. A few small messages of each sender always pass, so a flood cannot drop the leader's heartbeats.
/// </summary>
internal sealed partial class PeerIntake(ILogger logger)
{
    /// <summary>What a waiting message takes besides its bytes. So tiny ones fill the limit too.</summary>
    public const int LetterBytes = 128;

    // By the sender's id.
    private readonly long[] _bytesOf = new long[byte.MaxValue + 1];
    private long _bytes;
    private long _dropped;
    private bool _isReported;

    /// <summary>The limit.</summary>
    public long MaxBytes { get; set; } = CoordLimits.MaxQueuedPeerBytes;

    /// <summary>How many messages were dropped.</summary>
    public long Dropped => Volatile.Read(ref _dropped);

    /// <summary>Admits a message that has arrived. Returns false if it must be dropped.</summary>
    public bool TryEnter(ReplicaId from, int bytes)
    {
        bytes += LetterBytes;
        (long own, long all) = Add(from, bytes);
        if (own <= CoordLimits.SureQueuedPeerBytes
            || (own <= MaxBytes / 2 && all <= MaxBytes))
        {
            return true;
        }

        Add(from, -bytes);
        Interlocked.Increment(ref _dropped);
        if (!_isReported)
        {
            _isReported = true;
            MessagesDropped(logger, (int)(all >> 20), from);
        }

        return false;
    }

    /// <summary>Notes that the replica has taken a message.</summary>
    public void Leave(ReplicaId from, int bytes)
    {
        if (Add(from, -bytes - LetterBytes).All == 0 && _isReported)
        {
            // The replica has caught up, so the next overload is worth a message again.
            _isReported = false;
        }
    }

    private (long Own, long All) Add(ReplicaId from, int bytes) =>
        (Interlocked.Add(ref _bytesOf[from.Value], bytes), Interlocked.Add(ref _bytes, bytes));

    [LoggerMessage(
        373, LogLevel.Warning,
        "About {Mebibytes} MiB of messages from other members wait for this replica. It drops messages from member "
        + "{From} until it has caught up. This machine is too slow for the load or was paused, or that member sends "
        + "too much")]
    private static partial void MessagesDropped(ILogger logger, int mebibytes, ReplicaId from);
}
