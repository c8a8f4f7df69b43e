using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;

[assembly: InternalsVisibleTo("Orleans.Coord.Client.Grains")]
[assembly: InternalsVisibleTo("Orleans.Coord.Grains")]
[assembly: InternalsVisibleTo("Orleans.Coord.Grains.Tests")]
[assembly: InternalsVisibleTo("Orleans.Coord.Postgres")]
[assembly: InternalsVisibleTo("Orleans.Coord.Server")]

namespace Orleans.Coord.Grains;

/// <summary>
/// The open connections between Orleans clients and gateways, at either end. A session over grains has no socket of its
/// own, so its disconnect grace begins when one of these ends. Both ends name a connection by its two addresses. If
/// something between them translates addresses, the names differ, and the silo refuses the grace.
/// </summary>
internal sealed class GatewayConnections
{
    /// <summary>The key of the request context in which a client names its connections, separated by spaces.</summary>
    public const string ContextKey = "coord.connections";

    private readonly ConcurrentDictionary<string, CancellationToken> _open = new();

    /// <summary>Each connection's name, and a token that is cancelled when it ends.</summary>
    public IReadOnlyDictionary<string, CancellationToken> Open => _open;

    /// <summary>Follows the connections that an Orleans client opens. Each end counts.</summary>
    public void WatchOutbound(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        using var ended = new CancellationTokenSource();
        try
        {
            string name = $"{TextOf(connection.LocalEndPoint)}>{TextOf(connection.RemoteEndPoint)}";
            await ServeAsync(name, () => next(connection), ended.Token).ConfigureAwait(false);
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }
    });

    /// <summary>
    /// Follows the connections that a gateway accepts. Only the client's close or reset counts: it may not know of
    /// another end, such as a keep-alive that runs out. This must come before TLS, to see the socket's own pipe.
    /// </summary>
    public void WatchInbound(IConnectionBuilder builder) => builder.Use(next => connection =>
    {
        var closed = new CancellationTokenSource();
#pragma warning disable CS0618 // Not every reader calls back, but a pipe does. Otherwise the session times out.
        connection.Transport.Input.OnWriterCompleted(
            (error, _) => _ = error is null or ConnectionResetException ? closed.CancelAsync() : null, null);
#pragma warning restore CS0618
        string name = $"{TextOf(connection.RemoteEndPoint)}>{TextOf(connection.LocalEndPoint)}";
        return ServeAsync(name, () => next(connection), closed.Token);
    });

    private static string? TextOf(EndPoint? end) => end is IPEndPoint { Address.IsIPv4MappedToIPv6: true } mapped
        ? $"{mapped.Address.MapToIPv4()}:{mapped.Port}"
        : end?.ToString();

    private async Task ServeAsync(string name, Func<Task> serve, CancellationToken ended)
    {
        _open.TryAdd(name, ended);
        try
        {
            await serve().ConfigureAwait(false);
        }
        finally
        {
            _open.TryRemove(KeyValuePair.Create(name, ended));
        }
    }
}
