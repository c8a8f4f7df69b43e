using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Server;

namespace Application.Tests;

/// <summary>Silos with <c>UseCoordCluster</c> and real sockets: one member, and any number of further silos.</summary>
internal sealed class OwnCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-application-");
    private readonly string _key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
    private readonly string _member = $"127.0.0.1:{FreePort()}";
    private readonly List<IHost> _silos = [];

    public TestLog Log { get; } = new() { Least = LogLevel.Information };

    public string Folder => _folder.FullName;

    public static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    public void Member(CoordClusterOptions options)
    {
        Further(options);
        options.DataDirectory = Folder;
    }

    public void Further(CoordClusterOptions options) => (options.Members, options.Key) = (_member, _key);

    public IHost Build(Action<ISiloBuilder> configure, params string[] arguments)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = arguments });
        builder.Services.AddSingleton<ILoggerFactory>(Log);
        builder.UseOrleans(silo => configure(silo
            // On a busy machine no silo may be declared dead, because it would end the tests' process.
            .Configure<ClusterMembershipOptions>(static options => options.ProbeTimeout = Eventually.Patience)
            .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Eventually.Patience)));
        _silos.Add(builder.Build());
        return _silos[^1];
    }

    public async Task<IHost> StartAsync(Action<ISiloBuilder> configure, params string[] arguments)
    {
        IHost silo = Build(configure, arguments);
        try
        {
            await silo.StartAsync().Soon();
            return silo;
        }
        catch
        {
            _silos.Remove(silo);
            await ((IAsyncDisposable)silo).DisposeAsync();
            throw;
        }
    }

    /// <summary>Why a silo does not start. The refusal must come before Orleans runs what it never stops.</summary>
    public async Task<string> RefusalAsync(Action<ISiloBuilder> configure, params string[] arguments)
    {
        var stage = new RuntimeServicesStage();
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => StartAsync(
            configure + (silo => silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(stage)), arguments));
        Assert.False(stage.HasStarted, "Orleans' grain directory was started, and will spin.");
        return refusal.Message;
    }

    public async Task StopAsync(IHost silo)
    {
        _silos.Remove(silo);
        await silo.StopAsync();
        await ((IAsyncDisposable)silo).DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        while (_silos is [.., var last])
        {
            await StopAsync(last);
        }

        _folder.Delete(recursive: true);
    }

    private sealed class RuntimeServicesStage : ILifecycleParticipant<ISiloLifecycle>
    {
        public bool HasStarted { get; private set; }

        public void Participate(ISiloLifecycle observer) => observer.Subscribe(
            nameof(RuntimeServicesStage), ServiceLifecycleStage.RuntimeServices,
            _ => Task.FromResult(HasStarted = true));
    }
}
