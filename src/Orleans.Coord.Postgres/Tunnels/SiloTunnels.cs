using System.Collections.Concurrent;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Sessions;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Lets one silo's connections go through the database where a socket does not get through. Orleans takes a
/// <see cref="Tunnel"/> for any other connection, so its TLS and its membership stay as they are.
/// </summary>
internal sealed partial class SiloTunnels : IDetour, IDisposable
{
    // A direct connection that works has usually answered by then, and the database is spared.
    private static readonly TimeSpan _headStart = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _longestAnswer = TimeSpan.FromSeconds(3);

    // The pause between two attempts to replace a tunnel grows to this.
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(30);

    // A tunnel that has carried nothing for so long has no call under way that its end would lose.
    private const int LullMs = 300;

    private readonly IServiceProvider _services;
    private readonly Database _database;
    private readonly string _cluster;
    private readonly Action<IConnectionBuilder> _secure;
    private readonly ILogger _logger;
    private readonly IPEndPoint _self;
    private readonly Switchboard _board;
    private readonly Channel<ConnectionContext> _arrivals = Channel.CreateUnbounded<ConnectionContext>();
    private readonly ConcurrentDictionary<EndPoint, bool> _reached = [];
    private volatile bool _isListening;
    private int _hasToldOfTunnel;
    private int _hasToldOfTable;

    private SiloTunnels(
        IServiceProvider services, Database database, string cluster, Action<IConnectionBuilder> secure, ILogger logger)
    {
        (_services, _database, _cluster, _secure, _logger) = (services, database, cluster, secure, logger);
        _self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint;
        _board = new Switchboard(database, cluster, $"{_self}");
    }

    /// <summary>Gives a silo its tunnels.</summary>
    /// <param name="services">The silo's.</param>
    /// <param name="database">Has the table of messages.</param>
    /// <param name="cluster">The silo's.</param>
    /// <param name="secure">Adds the TLS that the silo's own connections to others have.</param>
    /// <param name="logger">Learns that the database is used, or would be needed.</param>
    public static void Add(
        IServiceCollection services, Database database, string cluster,
        Action<IServiceProvider, IConnectionBuilder> secure, ILogger logger)
    {
        services.AddSingleton(all => new SiloTunnels(all, database, cluster, layers => secure(all, layers), logger))
            .AddSingleton<IDetour>(Of);
        OrleansConnections.WrapSockets(
            services, static (all, sockets) => new Dialler(Of(all), sockets),
            static (all, sockets) => new ListenerFactory(Of(all), sockets));

        static SiloTunnels Of(IServiceProvider all) => all.GetRequiredService<SiloTunnels>();
    }

    public bool Carries(ConnectionContext connection) => connection is Tunnel;

    public bool LeadsTo(IPEndPoint silo) => _board.Tunnels.Any(tunnel => silo.Equals(tunnel.RemoteEndPoint));

    public async Task<bool> AnswersAsync(IPEndPoint silo)
    {
        using var limit = new CancellationTokenSource(_longestAnswer);
        Task<Tunnel> opening = _board.OpenAsync($"{silo}", TunnelKind.Silo, limit.Token);
        await DiscardAsync(opening);
        return opening.IsCompletedSuccessfully;
    }

    public void Dispose() => _board.Dispose();

    private static async Task DiscardAsync(Task<Tunnel> opening)
    {
        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompletedSuccessfully)
        {
            (await opening).Abort();
        }
    }

    private async Task<ConnectionContext> ConnectAsync(
        IConnectionFactory sockets, IPEndPoint silo, CancellationToken cancelled)
    {
        if (!_board.LacksTable && await TryTunnelAsync(sockets, silo, cancelled) is { } tunnel)
        {
            (tunnel.LocalEndPoint, tunnel.RemoteEndPoint) = (_self, silo);
            ReplaceWhenPossibleAsync(tunnel, sockets, silo).Ignore();
            return tunnel;
        }

        try
        {
            ConnectionContext direct = await sockets.ConnectAsync(silo, cancelled);
            if (_board.LacksTable)
            {
                _reached[silo] = true;
            }

            return direct;
        }
        catch when (_board.LacksTable && !_reached.ContainsKey(silo))
        {
            // A silo that was reached before has most likely ended.
            TellOfTableAsync(silo).Ignore();
            throw;
        }
    }

    // Returns null if the silo answers directly, or if there is no other way to try.
    private async Task<Tunnel?> TryTunnelAsync(IConnectionFactory sockets, IPEndPoint silo, CancellationToken cancelled)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        try
        {
            Task<bool> direct = AnswersDirectlyAsync(sockets, silo, race.Token);
            await ((Task)direct).WaitAsync(_headStart, cancelled)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (direct.IsCompleted && await direct)
            {
                return null;
            }

            Task<Tunnel> opening = OpenPatientlyAsync(silo, race.Token);
            await Task.WhenAny(direct, opening);
            if (!opening.IsCompletedSuccessfully && (await direct || _board.LacksTable))
            {
                DiscardAsync(opening).Ignore();
                return null;
            }

            return await opening;
        }
        finally
        {
            await race.CancelAsync();
        }
    }

    // The connection is there as soon as the database is back, and not only at Orleans' next attempt.
    private async Task<Tunnel> OpenPatientlyAsync(IPEndPoint silo, CancellationToken cancelled)
    {
        while (true)
        {
            try
            {
                return await _board.OpenAsync($"{silo}", TunnelKind.Silo, cancelled);
            }
            catch (IOException) when (!_board.LacksTable && !_board.IsClosed)
            {
                await Task.Delay(_headStart, cancelled);
            }
        }
    }

    // A sidecar accepts any connection, and the address may lead to another silo, or to this one.
    private async Task<bool> AnswersDirectlyAsync(
        IConnectionFactory sockets, IPEndPoint silo, CancellationToken cancelled)
    {
        SiloGreeting? greeting = await SiloGreeting.HearAsync(sockets, silo, _secure, _services, cancelled);
        return greeting?.ClusterId == _cluster && silo.Equals(greeting.Silo?.Endpoint);
    }

    // Orleans dials again when a connection ends, and then finds the direct way.
    private async Task ReplaceWhenPossibleAsync(Tunnel tunnel, IConnectionFactory sockets, IPEndPoint silo)
    {
        for (TimeSpan pause = TimeSpan.FromSeconds(1); ; pause = pause * 2 < _longestPause ? pause * 2 : _longestPause)
        {
            await Task.Delay(pause, tunnel.ConnectionClosed);
            using var limit = new CancellationTokenSource(_longestAnswer);
            if (await AnswersDirectlyAsync(sockets, silo, limit.Token))
            {
                break;
            }

            tunnel.ConnectionClosed.ThrowIfCancellationRequested();
            if (Interlocked.Exchange(ref _hasToldOfTunnel, 1) == 0)
            {
                UsesDatabase(_logger, silo);
            }
        }

        long endMs = Environment.TickCount64 + (long)_longestPause.TotalMilliseconds;
        while (tunnel.QuietMs < LullMs && Environment.TickCount64 < endMs)
        {
            await Task.Delay(LullMs / 4, tunnel.ConnectionClosed);
        }

        tunnel.End();
    }

    private async Task TellOfTableAsync(IPEndPoint silo)
    {
        if (Interlocked.Exchange(ref _hasToldOfTable, 1) == 0)
        {
            NeedsTable(_logger, silo, await new MessageTable(_database).ScriptAsync());
        }
    }

    private bool Accept(Tunnel tunnel)
    {
        if (tunnel.Kind == TunnelKind.Silo && IPEndPoint.TryParse(tunnel.Peer, out IPEndPoint? peer))
        {
            (tunnel.LocalEndPoint, tunnel.RemoteEndPoint) = (_self, peer);
            return _isListening && _arrivals.Writer.TryWrite(tunnel);
        }

        // Whoever can write the table can write the log too. So the client counts as one on the owner's machine.
        var owner = _services.GetRequiredService<IOwnerSilo>();
        return tunnel.Kind == TunnelKind.Client && owner.TryServe(new CarriedClient(
            new IPEndPoint(IPAddress.Loopback, 0), [], tunnel.Transport.Input.AsStream(),
            tunnel.Transport.Output.AsStream(), tunnel.ConnectionClosed));
    }

    [LoggerMessage(
        1301, LogLevel.Information,
        "This process cannot connect to the one at {Endpoint}, so they talk through the database. A direct connection "
        + "to that port would be faster")]
    private static partial void UsesDatabase(ILogger logger, IPEndPoint endpoint);

    [LoggerMessage(
        1311, LogLevel.Error,
        "This process cannot connect to the one at {Endpoint}. If that one runs, open its port, or let them talk "
        + "through the database. For that, have the owner of the tables run this script:\n\n{Script}")]
    private static partial void NeedsTable(ILogger logger, IPEndPoint endpoint, string script);

    private sealed class Dialler(SiloTunnels silo, IConnectionFactory sockets) : IConnectionFactory
    {
        public ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken) =>
            new(silo.ConnectAsync(sockets, (IPEndPoint)endpoint, cancellationToken));
    }

    private sealed class ListenerFactory(SiloTunnels silo, IConnectionListenerFactory sockets)
        : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken)
        {
            IConnectionListener port = await sockets.BindAsync(endpoint, cancellationToken);
            EndpointOptions ports = silo._services.GetRequiredService<IOptions<EndpointOptions>>().Value;
            if (!endpoint.Equals(ports.SiloListeningEndpoint))
            {
                // This is the port for Orleans clients.
                return port;
            }

            silo._isListening = true;
            silo._board.Start(silo.Accept);
            return new Listener(silo, port);
        }
    }

    // Orleans accepts one connection at a time. It disposes its listener when all its connections have closed.
    private sealed class Listener(SiloTunnels silo, IConnectionListener port) : IConnectionListener
    {
        private Task<ConnectionContext?>? _socket;
        private Task<ConnectionContext>? _tunnel;

        public EndPoint EndPoint => port.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken)
        {
            _socket ??= port.AcceptAsync(cancellationToken).AsTask();
            _tunnel ??= silo._arrivals.Reader.ReadAsync(CancellationToken.None).AsTask();
            await Task.WhenAny((Task)_socket, _tunnel);
            return _tunnel.IsCompleted
                ? await Interlocked.Exchange(ref _tunnel, null)
                : await Interlocked.Exchange(ref _socket, null);
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken)
        {
            silo._isListening = false;
            return port.UnbindAsync(cancellationToken);
        }

        public async ValueTask DisposeAsync()
        {
            await port.DisposeAsync();
            await silo._board.CloseAsync();
        }
    }
}
