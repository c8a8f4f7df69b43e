using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Grid;
using Orleans.Runtime;
using Orleans.TestingHost;

namespace Orleans.Coord.Grains.Tests;

/// <summary>One grid for all tests that need one.</summary>
[CollectionDefinition(nameof(TestGrid))]
public sealed class GridCollection : ICollectionFixture<TestGrid>;

/// <summary>Three silos in this process, each with a voter of one group.</summary>
public sealed class TestGrid : IAsyncLifetime
{
    private const byte Size = 3;

    private readonly TestMember[] _members = new TestMember[Size];
    private readonly HashSet<TestMember> _stopped = [];
    private InProcessTestCluster? _cluster;
    private InProcessSiloHandle[] _silos = [];

    /// <summary>Options of a client that waits as long as a busy machine needs.</summary>
    internal static CoordClientOptions Patient => new()
    {
        ConnectTimeout = Eventually.Patience,
        AttemptTimeout = Eventually.Patience / 4,
        OperationTimeout = Eventually.Patience,
    };

    /// <summary>Changes the settings of each member.</summary>
    internal Func<CoordSettings, CoordSettings>? Configure { get; init; }

    /// <summary>Filters the calls that reach the silos.</summary>
    internal Func<IIncomingGrainCallContext, Task>? OnCall { get; set; }

    internal IReadOnlyList<TestMember> Members => _members;

    internal IClusterClient Client => _cluster!.Client;

    internal IServiceProvider Silo(int number) => _silos[number].ServiceProvider;

    /// <summary>A client over the wire, of one member.</summary>
    internal Task<CoordClient> ConnectAsync(int number) =>
        ConnectAsync(_members[number].ClientEndPoint.ToString());

    /// <summary>A client over the wire.</summary>
    internal static Task<CoordClient> ConnectAsync(string servers)
    {
        CoordClientOptions options = Patient;
        options.ConnectionString = servers;
        return CoordClient.ConnectAsync(options);
    }

    /// <summary>Stops a silo for good, and the member that it has.</summary>
    internal async Task StopAsync(SiloAddress address)
    {
        InProcessSiloHandle silo = _silos.Single(silo => silo.SiloAddress.Equals(address));
        var own = (LocalReplicas)silo.ServiceProvider.GetService(typeof(LocalReplicas))!;
        TestMember member = _members[own.OwnId.Value - 1];
        _stopped.Add(member);
        await member.DisposeAsync();
        await _cluster!.StopSiloAsync(silo);
    }

    public async ValueTask InitializeAsync()
    {
        for (byte i = 0; i < Size; i++)
        {
            _members[i] = new TestMember((byte)(i + 1), Size, configure: Configure);
        }

        int next = 0;
        var builder = new InProcessTestClusterBuilder(Size);
        builder.ConfigureSilo((_, silo) =>
        {
            TestMember member = _members[next++];
            silo.AddCoordGrains(member.Replicas).NameAfter(member.Replicas);
            silo.Services.AddSingleton<IGridSilo>(member);
            silo.AddIncomingGrainCallFilter(call => OnCall?.Invoke(call) ?? call.Invoke());
        });
        _cluster = builder.Build();
        await _cluster.DeployAsync();
        _silos = [.. _cluster.Silos];
        for (int i = 0; i < Size; i++)
        {
            var own = (LocalReplicas)Silo(i).GetService(typeof(LocalReplicas))!;
            _members[own.OwnId.Value - 1].Join(Silo(i));
        }

        await Task.WhenAll(_members.Select(member => member.ServeAsync()));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (TestMember member in _members.Except(_stopped))
        {
            await member.DisposeAsync();
        }

        await _cluster!.DisposeAsync();
    }
}
