using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Tests;

/// <summary>One replica with its own data folder and client port, whose cluster runtime is a test cluster.</summary>
internal sealed class TestMember : IMemberLinks, IAsyncDisposable
{
    private readonly GrainPeerTransport _links;
    private readonly string _folder;
    private readonly RunningSilo _silo;
    private volatile ReplicaSilos? _silos;

    /// <param name="id">Its id.</param>
    /// <param name="voters">How many begin the group.</param>
    /// <param name="configure">Changes its settings.</param>
    public TestMember(byte id, byte voters, Func<CoordSettings, CoordSettings>? configure = null)
    {
        Id = new ReplicaId(id);
        _folder = Directory.CreateTempSubdirectory("coord-grains-").FullName;
        Voters = [.. Enumerable.Range(1, voters).Select(voter => new ReplicaId((byte)voter))];
        _links = new GrainPeerTransport(Id, NullLoggerFactory.Instance)
        {
            KeyOf = peer => _silos?.Find(peer) is null ? null : peer.Value,
        };
        var settings = new CoordSettings
        {
            ClientPort = 0,
            DataDirectory = _folder,
            ReplicaId = id,
            ExtendedTypes = true,
            ContainerCheckMs = 200,
            // On a busy machine a leader may be silent for longer than the default allows.
            ElectionTimeoutMs = 2_000,
            AuthProviders = $"{typeof(TestTokens).Assembly.Location}:{typeof(TestTokens).FullName}",
        };
        _silo = RunningSilo.Open(configure?.Invoke(settings) ?? settings, this, NullLoggerFactory.Instance);
        Replicas = new LocalReplicas(Id);
        Replicas.Add(new LocalReplica(Id, Replica.Pump, Replica.Pump, (peer, data) =>
        {
            Admitted[peer] = data.Incarnation;
            return !Refused.Contains(peer);
        }));
    }

    public ReplicaId Id { get; }

    public LocalReplicas Replicas { get; }

    public Dictionary<ReplicaId, ulong> Admitted { get; } = [];

    public HashSet<ReplicaId> Refused { get; } = [];

    public ulong Incarnation => Replica.Directory.Incarnation;

    public IPEndPoint ClientEndPoint => _silo.ClientEndPoint;

    public IReadOnlyList<ReplicaId> Voters { get; }

    public ReplicaHost Replica => _silo.Replica;

    public IPeerTransport Open(ReplicaHost replica, PeerMemory memory, Beginning beginning) => _links;

    /// <summary>The member's silo is up: link it to the others.</summary>
    public void Join(IServiceProvider silo)
    {
        _silos = silo.GetRequiredService<ReplicaSilos>();
        _links.Start(silo, new PeerIdentity(Incarnation, Replica.Directory.Generation, 0, 0), Replica.Pump);
    }

    public async Task ServeAsync() => await _silo.ServeAsync(Task.CompletedTask, CancellationToken.None).Soon();

    public async ValueTask DisposeAsync()
    {
        await _silo.DisposeAsync();
        _links.Stop();
        Directory.Delete(_folder, recursive: true);
    }
}
