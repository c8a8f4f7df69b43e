using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains;

namespace Orleans.Coord.Client.Grains;

/// <summary>
/// Connects a session from within Orleans: to its own silo's replica if there is one, or else through a session grain.
/// If that grain is gone, the transport ends, and the client resumes its session through another.
/// </summary>
internal static class GrainConnection
{
    // A grain factory does not tell whose it is.
    private static readonly ConditionalWeakTable<IGrainFactory, IServiceProvider> _silos = [];

    /// <summary>Lets the sessions that are made from a silo's grain factory find its <see cref="IOwnSilo"/>.</summary>
    public static Task Introduce(IServiceProvider silo)
    {
        _silos.AddOrUpdate(silo.GetRequiredService<IGrainFactory>(), silo);
        return Task.CompletedTask;
    }

    /// <summary>Copies a client's options, so that it connects to its own silo's replica, or through grains.</summary>
    /// <param name="grains">Those of an Orleans client or a silo.</param>
    /// <param name="options">The client's options.</param>
    /// <param name="services">Those of the same client or silo, if the caller has them.</param>
    public static CoordClientOptions Through(
        IGrainFactory grains, CoordClientOptions options, IServiceProvider? services = null)
    {
        CoordClientOptions own = options.Clone();
        services ??= (grains as IClusterClient)?.ServiceProvider;
        // In a silo, these would be the connections of other processes.
        GatewayConnections? gateways =
            own.DisconnectGrace == TimeSpan.Zero || services?.GetService<ILocalSiloDetails>() is not null
                ? null
                : services?.GetService<GatewayConnections>();
        own.GrainCallback = (name, token) =>
            ConnectAsync(grains, ServicesOf(grains, services), name, gateways, token);
        return own;
    }

    /// <summary>Connects a session through a silo, to the default tree or to a namespace.</summary>
    public static Task<Transport> ConnectAsync(IServiceProvider silo, string? name, CancellationToken cancelled) =>
        ConnectAsync(silo.GetRequiredService<IGrainFactory>(), silo, name, gateways: null, cancelled);

    /// <summary>Passes a new transport's bytes through an open link, until one of the tokens is cancelled.</summary>
    public static Transport Run(SessionLink link, IServiceProvider? services, params CancellationToken[] ends)
    {
        var sessions = services?.GetService<CarriedSessions>();
        var client = new MemoryTransport();
        Task running = RunAsync();
        sessions?.Track(running);
        return client;

        async Task RunAsync()
        {
            using (client)
            {
                using var broken = CancellationTokenSource.CreateLinkedTokenSource([CancellationToken.None, .. ends]);
                using CancellationTokenRegistration closing = broken.Token.Register(client.Dispose);
                await link.RunAsync(NextAsync, frames => new(client.Incoming.Add(frames)), broken.Token)
                    .ConfigureAwait(false);
            }

            await link.LastCalls.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // Returns null when the client has closed its end.
        async ValueTask<byte[]?> NextAsync()
        {
            await client.Outgoing.WaitAsync().ConfigureAwait(false);
            return client.Outgoing.TakeAll();
        }
    }

    private static IServiceProvider? ServicesOf(IGrainFactory grains, IServiceProvider? services) =>
        _silos.TryGetValue(grains, out IServiceProvider? silo) ? silo : services;

    private static async Task<Transport> ConnectAsync(
        IGrainFactory grains, IServiceProvider? services, string? name, GatewayConnections? gateways,
        CancellationToken cancellationToken)
    {
        if (services?.GetService<IOwnSilo>() is { } silo
            && await silo.TryConnectAsync(name, cancellationToken).ConfigureAwait(false) is { } own)
        {
            return own;
        }

        var link = SessionLink.To(grains, name);
        try
        {
            await link.OpenAsync(socket: null, cancellationToken).ConfigureAwait(false);
        }
        catch (ReplicaRefusedException e) when (!string.IsNullOrEmpty(name))
        {
            throw new CoordException(CoordErrorCode.NoNode, null, e.Message, e);
        }

        // The grain's silo starts the disconnect grace when its connection among these ends. The client must notice
        // that, although Orleans would connect again without a word. It does not know which one that is.
        KeyValuePair<string, CancellationToken>[] connections = [.. gateways?.Open.AsEnumerable() ?? []];
        link.Connections = gateways is null ? null : string.Join(' ', connections.Select(static one => one.Key));
        return Run(link, services, [.. connections.Select(static one => one.Value)]);
    }
}
