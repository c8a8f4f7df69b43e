using System.Net;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Logs why connections were closed, with a limit on the lines per second. Somebody who opens and breaks connections in
/// a loop must not fill the disk. <see cref="NextSecond"/> counts and reports the lines that were left out.
/// </summary>
internal sealed class ConnectionLog(ILogger logger, int maxLinesPerSecond)
{
    private readonly LogLines _lines = new(maxLinesPerSecond);
    private readonly LogLines _refusals = new(maxLinesPerSecond / 2);
    private (IPEndPoint? Client, string? Reason) _lastRefused;

    /// <summary>A limit turned the client away.</summary>
    public void Refused(IPEndPoint client, string reason)
    {
        if (MayWrite(LogLevel.Warning, reason))
        {
            GatewayLog.Refused(logger, client, reason);
        }
    }

    /// <summary>The client broke the protocol.</summary>
    public void Malformed(IPEndPoint client, string reason)
    {
        if (MayWrite(LogLevel.Warning, reason))
        {
            GatewayLog.Malformed(logger, client, reason);
        }
    }

    /// <summary>The client cannot be served until somebody changes it, or the settings.</summary>
    public void Mismatch(IPEndPoint client, string reason)
    {
        if (MayWrite(LogLevel.Warning, reason))
        {
            GatewayLog.Mismatch(logger, client, reason);
        }
    }

    /// <summary>The client spoke without TLS to a port for TLS only.</summary>
    public void WithoutTls(IPEndPoint client)
    {
        if (MayWrite(LogLevel.Warning, nameof(WithoutTls)))
        {
            GatewayLog.WithoutTls(logger, client);
        }
    }

    /// <summary>The client spoke TLS to a port without TLS.</summary>
    public void WithTls(IPEndPoint client)
    {
        if (MayWrite(LogLevel.Warning, nameof(WithTls)))
        {
            GatewayLog.WithTls(logger, client);
        }
    }

    /// <summary>The client and the silo did not agree on TLS.</summary>
    public void HandshakeFailed(IPEndPoint client, string reason)
    {
        if (MayWrite(LogLevel.Warning, reason))
        {
            GatewayLog.HandshakeFailed(logger, client, reason);
        }
    }

    /// <summary>Somebody spoke without TLS to an admin port with TLS.</summary>
    public void AdminWithoutTls(IPEndPoint caller)
    {
        if (MayWrite(LogLevel.Warning, nameof(AdminWithoutTls)))
        {
            GatewayLog.AdminWithoutTls(logger, caller);
        }
    }

    /// <summary>Somebody spoke TLS to an admin port without it.</summary>
    public void AdminWithTls(IPEndPoint caller)
    {
        if (MayWrite(LogLevel.Warning, nameof(AdminWithTls)))
        {
            GatewayLog.AdminWithTls(logger, caller);
        }
    }

    /// <summary>The server closed the connection for a reason of its own.</summary>
    public void Closed(IPEndPoint client, string reason)
    {
        if (MayWrite(LogLevel.Debug, reason))
        {
            GatewayLog.Closed(logger, client, reason);
        }
    }

    /// <summary>The client asked for more than a limit allows.</summary>
    public void OverLimit(IPEndPoint client, string reason)
    {
        if (MayWrite(LogLevel.Warning, reason))
        {
            GatewayLog.OverLimit(logger, client, reason);
        }
    }

    /// <summary>
    /// A limit refused a request. Repeats for the same client are logged once a second. Refusals have lines of their
    /// own, so that closed connections and faults are still logged.
    /// </summary>
    public void RequestRefused(IPEndPoint client, string reason)
    {
        if (_lastRefused != (client, reason) && logger.IsEnabled(LogLevel.Warning) && _refusals.MayWrite(reason))
        {
            _lastRefused = (client, reason);
            GatewayLog.RequestRefused(logger, client, reason);
        }
    }

    /// <summary>Serving the client failed.</summary>
    public void Fault(IPEndPoint client, string reason)
    {
        if (MayWrite(LogLevel.Error, reason))
        {
            GatewayLog.ReplicaFault(logger, client, reason);
        }
    }

    /// <summary>The client went away.</summary>
    public void Ended(IPEndPoint client, string how) => GatewayLog.Ended(logger, client, how);

    /// <summary>A four-letter word was answered.</summary>
    public void Word(IPEndPoint client, string word) => GatewayLog.Word(logger, word, client);

    /// <summary>An unexpected exception ended the connection.</summary>
    public void Fault(IPEndPoint client, Exception exception)
    {
        if (MayWrite(LogLevel.Error, exception.Message))
        {
            GatewayLog.Fault(logger, exception, client);
        }
    }

    /// <summary>Called once a second. Reports how many lines were left out, and starts a new count.</summary>
    public void NextSecond()
    {
        _lastRefused = default;
        if (_lines.NextSecond() + _refusals.NextSecond() is > 0 and int leftOut)
        {
            GatewayLog.LeftOut(logger, leftOut);
        }
    }

    // Lines below the log's level take no room from others, and do not count as left out.
    private bool MayWrite(LogLevel level, string reason) => logger.IsEnabled(level) && _lines.MayWrite(reason);
}
