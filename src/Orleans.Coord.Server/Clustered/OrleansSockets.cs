using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Networking.Shared;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Lets Orleans listen on Kestrel's sockets. Orleans' own sockets are a copy of them, but accept all output at once. So
/// the silo would not notice that a client does not read, and would keep all its answers.
/// </summary>
internal static class OrleansSockets
{
    // A client's unsent answers wait here. When it is full, they wait in Orleans' queue.
    private const int OutputBytes = 256 << 10;

    // Kestrel's default is a megabyte. A thousand strangers could each fill that while their handshakes wait.
    internal const int ReadAheadBytes = 64 << 10;

    /// <summary>
    /// Replaces the sockets for connections of clients and of other silos, unless an application has chosen others.
    /// <see cref="SocketConnectionOptions"/> applies to them too.
    /// </summary>
    public static void Use(IServiceCollection services)
    {
        ServiceDescriptor[] replaced = [.. services.Where(IsOrleansOwn)];
        foreach (ServiceDescriptor service in replaced)
        {
            services.Remove(service);
            services.AddKeyedSingleton<IConnectionListenerFactory>(service.ServiceKey, static (provider, _) =>
                new PacedListeners(Create(
                    provider.GetRequiredService<IOptions<SocketConnectionOptions>>().Value,
                    provider.GetRequiredService<ILoggerFactory>())));
        }
    }

    private static bool IsOrleansOwn(ServiceDescriptor service) =>
        service.ServiceType == typeof(IConnectionListenerFactory) && service.IsKeyedService
        && service.KeyedImplementationFactory?.Method.Module.Assembly == typeof(EndpointOptions).Assembly;

    private static SocketTransportFactory Create(SocketConnectionOptions chosen, ILoggerFactory loggers) => new(
        Options.Create(new SocketTransportOptions
        {
            MaxWriteBufferSize = OutputBytes,
            MaxReadBufferSize = ReadAheadBytes,
            NoDelay = chosen.NoDelay,
            IOQueueCount = chosen.IOQueueCount,
            CreateBoundListenSocket = endPoint =>
            {
                // Accepted connections inherit these options.
                Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint);
                if (chosen.KeepAlive)
                {
                    socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
                    Set(SocketOptionName.TcpKeepAliveTime, chosen.KeepAliveTimeSeconds);
                    Set(SocketOptionName.TcpKeepAliveInterval, chosen.KeepAliveIntervalSeconds);
                    Set(SocketOptionName.TcpKeepAliveRetryCount, chosen.KeepAliveRetryCount);
                }

                return socket;

                void Set(SocketOptionName option, int value) =>
                    socket.SetSocketOption(SocketOptionLevel.Tcp, option, value);
            },
        }),
        loggers);
}
