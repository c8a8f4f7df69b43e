using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Silo;

/// <summary>
/// Limits the messages from other members that wait for the replica. Beyond the limit, messages are dropped. Members
/// expect links to lose messages, and the replica is hopelessly behind by then.
/// </summary>
internal sealed partial class PeerIntake(ILogger logger)
{
    /// <summary>What a waiting message takes besides its bytes. So tiny ones fill the limit too.</summary>
    public const int LetterBytes = 128;

    private long _bytes;
    private long _dropped;
    private bool _isReported;

    /// <summary>How many messages were dropped.</summary>
    public long Dropped => Volatile.Read(ref _dropped);

    /// <summary>Admits a message that has arrived. Returns false if it must be dropped.</summary>
    public bool TryEnter(ReplicaId from, int bytes)
    {
        bytes += LetterBytes;
        if (Interlocked.Add(ref _bytes, bytes) <= CoordLimits.MaxQueuedPeerBytes)
        {
            return true;
        }

        Interlocked.Add(ref _bytes, -bytes);
        Interlocked.Increment(ref _dropped);
        if (!_isReported)
        {
            _isReported = true;
            MessagesDropped(logger, CoordLimits.MaxQueuedPeerBytes >> 20, from);
        }

        return false;
    }

    /// <summary>Notes that the replica has taken a message.</summary>
    public void Leave(int bytes)
    {
        if (Interlocked.Add(ref _bytes, -bytes - LetterBytes) == 0 && _isReported)
        {
            // The replica has caught up, so the next overload is worth a message again.
            _isReported = false;
        }
    }

    [LoggerMessage(
        373, LogLevel.Warning,
        "More than {Mebibytes} MiB of messages from other members wait for this replica. It drops messages from member "
        + "{From} until it has caught up. The machine is too slow for this load, or it was paused")]
    private static partial void MessagesDropped(ILogger logger, int mebibytes, ReplicaId from);
}
