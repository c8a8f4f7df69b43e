using System.Net;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Tcp;

/// <summary>
/// Logs why connections from outside were closed, with a limit on the lines per second. The rest is counted, so nobody
/// can fill the disk.
/// </summary>
internal sealed class StrangerLog(ILogger logger, int maxLinesPerSecond)
{
    private readonly LogLines _lines = new(maxLinesPerSecond);

    /// <summary>The connection does not belong here.</summary>
    public void Refused(EndPoint? remote, string reason)
    {
        if (_lines.MayWrite(reason))
        {
            PeerLog.Refused(logger, remote, reason);
        }
    }

    /// <summary>The other side broke the protocol.</summary>
    public void Malformed(EndPoint? remote, string reason)
    {
        if (_lines.MayWrite(reason))
        {
            PeerLog.Malformed(logger, remote, reason);
        }
    }

    /// <summary>Called once a second. Reports how many lines were left out, and starts a new count.</summary>
    public void NextSecond()
    {
        if (_lines.NextSecond() is > 0 and int leftOut)
        {
            PeerLog.LeftOut(logger, leftOut);
        }
    }
}
