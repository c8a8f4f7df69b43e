using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.Server;

namespace Application.Tests;

/// <summary>One developer on one machine. These tests change the current directory, so they run alone.</summary>
[Collection(nameof(FirstStepsTests))]
[CollectionDefinition(nameof(FirstStepsTests), DisableParallelization = true)]
public sealed class FirstStepsTests : IAsyncLifetime
{
    private readonly string _before = Environment.CurrentDirectory;
    private readonly OwnCluster _cluster = new();

    public ValueTask InitializeAsync()
    {
        Environment.CurrentDirectory = _cluster.Folder;
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        Environment.CurrentDirectory = _before;
        return _cluster.DisposeAsync();
    }

    [Fact]
    public async Task One_silo_needs_no_arguments_and_keeps_its_data_even_if_its_port_is_taken_later()
    {
        IHost first = await _cluster.StartAsync(static silo => silo.UseCoordCluster());
        Assert.Equal(5, await PurseOf(first).AddAsync(5));
        Assert.True(_cluster.Log.Has(1162, Path.GetFullPath("coord-data")));
        Assert.Equal(
            IPAddress.Loopback, first.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint.Address);
        await _cluster.StopAsync(first);

        string said = _cluster.Log.Lines.Single(static line => line.Id == 1162).Text;
        using var taken = new TcpListener(IPEndPoint.Parse(said.Split("connect to ")[1].Split(' ')[0]));
        taken.Start();
        IHost second = await _cluster.StartAsync(static silo => silo.UseCoordCluster());
        Assert.Equal(6, await PurseOf(second).AddAsync(1));
        CoordDataSource coord = second.Services.GetRequiredService<CoordDataSource>();
        await using CoordHandle held = await coord.CreateLock("/locks/first").AcquireAsync();
    }

    [Fact]
    public async Task A_start_does_not_wait_for_the_silo_that_a_debugger_has_killed()
    {
        IHost first = await _cluster.StartAsync(static silo => silo.UseCoordCluster());
        IMembershipTable table = first.Services.GetRequiredService<IMembershipTable>();
        var killed = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, OwnCluster.FreePort(), 1),
            HostName = Dns.GetHostName(),
            Status = SiloStatus.Active,
        };
        await Eventually.TrueAsync(
            async () => await table.InsertRowAsync(killed, (await table.ReadAllAsync()).Version.Next()), "its row");
        await _cluster.StopAsync(first);

        int before = _cluster.Log.Lines.Count;
        await _cluster.StartAsync(static silo => silo.UseCoordCluster());
        Assert.DoesNotContain(
            _cluster.Log.Lines.Skip(before),
            static line => line.Text.StartsWith("Declared dead", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_test_host_may_keep_its_data_in_memory_although_its_environment_is_Production()
    {
        string folder = Path.Combine(OperatingSystem.IsLinux() ? "/dev/shm" : _cluster.Folder, $"{Guid.NewGuid()}");
        IHost silo = await _cluster.StartAsync(silo => silo.UseCoordCluster(options =>
        {
            _cluster.Member(options);
            options.DataDirectory = folder;
        }));
        Assert.True(silo.Services.GetRequiredService<IHostEnvironment>().IsProduction());
        await _cluster.StopAsync(silo);
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task Without_a_key_it_does_not_listen_on_a_network()
    {
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => _cluster.StartAsync(static silo => silo
            .UseCoordCluster()
            .Configure<EndpointOptions>(static own => own.SiloListeningEndpoint = new(IPAddress.Any, 0))));
        Assert.Contains("0.0.0.0. For a network, create a key", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_says_that_it_waits_because_nobody_has_data()
    {
        Task<IHost> further = _cluster.StartAsync(silo => silo.UseCoordCluster(_cluster.Further));
        await Eventually.TrueAsync(() => _cluster.Log.Has(1163, "CoordClusterOptions.DataDirectory"), "it says so");
        await _cluster.StartAsync(silo => silo.UseCoordCluster(_cluster.Member));
        await _cluster.StopAsync(await further);
    }

    private static IPurseGrain PurseOf(IHost silo) =>
        silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IPurseGrain>("ann");
}
