using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;

[assembly: InternalsVisibleTo("Orleans.Coord.Client.Grains")]
[assembly: InternalsVisibleTo("Orleans.Coord.Grains")]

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

    /// <summary>Follows the connections that an Orleans client opens.</summary>
    public void WatchOutbound(IConnectionBuilder builder) =>
        Watch(builder, static one => $"{TextOf(one.LocalEndPoint)}>{TextOf(one.RemoteEndPoint)}");

    /// <summary>Follows the connections that a gateway accepts.</summary>
    public void WatchInbound(IConnectionBuilder builder) =>
        Watch(builder, static one => $"{TextOf(one.RemoteEndPoint)}>{TextOf(one.LocalEndPoint)}");

    private static string? TextOf(EndPoint? end) => end is IPEndPoint { Address.IsIPv4MappedToIPv6: true } mapped
        ? $"{mapped.Address.MapToIPv4()}:{mapped.Port}"
        : end?.ToString();

    private void Watch(IConnectionBuilder builder, Func<ConnectionContext, string> nameOf) =>
        builder.Use(next => async connection =>
        {
            string name = nameOf(connection);
            using var ended = new CancellationTokenSource();
            bool isAdded = _open.TryAdd(name, ended.Token);
            try
            {
                await next(connection).ConfigureAwait(false);
            }
            finally
            {
                if (isAdded)
                {
                    _open.TryRemove(name, out _);
                }

                await ended.CancelAsync().ConfigureAwait(false);
            }
        });
}
