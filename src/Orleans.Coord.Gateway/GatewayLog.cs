using System.Net;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Gateway;

/// <summary>The gateway's log messages. Their event ids never change, so alarms may rely on them.</summary>
internal static partial class GatewayLog
{
    [LoggerMessage(100, LogLevel.Information, "Listening for clients on {EndPoint}")]
    public static partial void Listening(ILogger logger, EndPoint endPoint);

    [LoggerMessage(101, LogLevel.Information, "Stopped listening on {EndPoint}; {Connections} connections closed")]
    public static partial void Stopped(ILogger logger, EndPoint endPoint, int connections);

    [LoggerMessage(
        102, LogLevel.Error,
        "Could not accept a client on {EndPoint}. The silo tries again. Most likely this process has reached its limit "
        + "on open files: raise it (ulimit -n)")]
    public static partial void AcceptFailed(ILogger logger, Exception exception, EndPoint endPoint);

    [LoggerMessage(
        103, LogLevel.Information,
        "Not listening on {EndPoint}: {Reason}. Clients that connect to localhost may try it first; they then use the "
        + "other address")]
    public static partial void NoSecondLoopback(ILogger logger, EndPoint endPoint, string reason);

    [LoggerMessage(
        104, LogLevel.Error,
        "The changed TLS files cannot be used: {Reason}. The old certificate stays in use. Replace the files before "
        + "it expires")]
    public static partial void OldCertificates(ILogger logger, string reason);

    [LoggerMessage(
        110, LogLevel.Warning,
        "Refused the client {Client}: {Reason}. It may try again, here or at another server. To allow more, raise the "
        + "limit (docs/reference/limits.md)")]
    public static partial void Refused(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(
        111, LogLevel.Warning,
        "Closed the client {Client}: {Reason}. Other clients are not affected. Check that client, or what else "
        + "connects to this port")]
    public static partial void Malformed(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(112, LogLevel.Debug, "Closed {Client}: {Reason}")]
    public static partial void Closed(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(113, LogLevel.Debug, "{Client} ended its connection: {How}")]
    public static partial void Ended(this ILogger logger, IPEndPoint client, string how);

    [LoggerMessage(
        114, LogLevel.Error,
        "Closed the client {Client}: a fault in the gateway. Its session continues once it reconnects. Please report "
        + "this with the exception")]
    public static partial void Fault(this ILogger logger, IPEndPoint client, Exception exception);

    [LoggerMessage(
        117, LogLevel.Warning,
        "Closed the client {Client}: {Reason}. Make it request less, or raise the limit (docs/reference/limits.md)")]
    public static partial void OverLimit(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(
        118, LogLevel.Error,
        "Closed the client {Client}: {Reason}. This is a fault in the replica. Other clients are not affected. Please "
        + "report it")]
    public static partial void ReplicaFault(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(
        119, LogLevel.Warning,
        "The client {Client} spoke without TLS to a port for TLS only, and was not served. Make it connect with TLS "
        + "(for ./coord: --tls --ca FILE), or use the port without TLS, if there is one")]
    public static partial void WithoutTls(this ILogger logger, IPEndPoint client);

    [LoggerMessage(
        120, LogLevel.Warning,
        "The client {Client} spoke TLS to a port without TLS, and was not served. Make it connect to ClientTls:Port, "
        + "or set ClientTls:OnClientPort=true here")]
    public static partial void WithTls(this ILogger logger, IPEndPoint client);

    [LoggerMessage(
        121, LogLevel.Warning,
        "The client {Client} was not served, because the TLS handshake failed: {Reason}. Other clients are not "
        + "affected")]
    public static partial void HandshakeFailed(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(
        122, LogLevel.Warning,
        "{Caller} spoke without TLS to the admin port, which requires TLS, and was not served. Make it use https:// "
        + "(for ./coord: --admin https://HOST:PORT --ca FILE). For probes and Prometheus, set the scheme to https")]
    public static partial void AdminWithoutTls(this ILogger logger, IPEndPoint caller);

    [LoggerMessage(
        123, LogLevel.Warning,
        "{Caller} spoke TLS to the admin port, which has none, and was not served. Make it use http://, or set "
        + "AdminTls=true here")]
    public static partial void AdminWithTls(this ILogger logger, IPEndPoint caller);

    [LoggerMessage(
        124, LogLevel.Warning,
        "Refused a request of the client {Client}: {Reason}. Make it request less, or see the limit in "
        + "docs/reference/limits.md")]
    public static partial void RequestRefused(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(
        570, LogLevel.Warning, "The client {Client} was not served. It does not fit this silo, because {Reason}")]
    public static partial void Mismatch(this ILogger logger, IPEndPoint client, string reason);

    [LoggerMessage(116, LogLevel.Debug, "Answered {Word} to {Client}")]
    public static partial void Word(this ILogger logger, IPEndPoint client, string word);
}
