using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Grains.Tests;

/// <summary>
/// One replica with its own data folder and client port, whose cluster runtime is a test cluster. The replicas reach
/// each other as the members of a namespace do, but no catalog knows that namespace.
/// </summary>
internal sealed class TestMember : IMemberLinks, IGridSilo, IAsyncDisposable
{
    private static readonly long _space = GridKeys.NewId();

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
            KeyOf = peer => _silos?.Find(peer) is null ? null : KeyOf(peer.Value),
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
        Replicas.Add(new LocalReplica(Id, Replica.Pump)
        {
            Peers = Replica.Pump,
            Links = _links,
            HasAdmitted = (peer, run) => run == 0 && Admitted.ContainsKey(peer) && !Refused.Contains(peer),
            Admit = (peer, data) =>
            {
                Admitted[peer] = data.Incarnation;
                return !Refused.Contains(peer);
            },
        });
    }

    public ReplicaId Id { get; }

    public LocalReplicas Replicas { get; }

    public Dictionary<ReplicaId, ulong> Admitted { get; } = [];

    public HashSet<ReplicaId> Refused { get; } = [];

    public ulong Incarnation => Replica.Directory.Incarnation;

    public IPEndPoint ClientEndPoint => _silo.ClientEndPoint;

    public IReadOnlyList<ReplicaId> Voters { get; }

    public ReplicaHost Replica => _silo.Replica;

    /// <summary>The key of a member's grain, by default on the member's own silo.</summary>
    public static long KeyOf(int member, int? silo = null) => GridKeys.Of(_space, silo ?? member, member);

    LocalReplica? IGridSilo.FindMember(long key) => key == KeyOf(Id.Value) ? Replicas.Own : null;

    byte[] IGridSilo.Report() => throw new NotSupportedException();

    bool IGridSilo.IsPortFree(int port) => throw new NotSupportedException();

    void IGridSilo.HandOver(long space, int member) => throw new NotSupportedException();

    bool IGridSilo.Knows(string name) => false;

    Space? IGridSilo.Find(string name) => null;

    LocalReplica? IGridSilo.FindServing(string name) => null;

    Task<SessionLink?> IGridSilo.CarryAsync(string name) => Task.FromResult<SessionLink?>(null);

    bool IGridSilo.TryServe(long space, CarriedClient client) => false;

    public IPeerTransport Open(ReplicaHost replica, PeerMemory memory, Beginning beginning) => _links;

    /// <summary>The member's silo is up: link it to the others.</summary>
    public void Join(IServiceProvider silo)
    {
        _silos = silo.GetRequiredService<ReplicaSilos>();
        _links.Start(silo, new PeerIdentity(Incarnation, Replica.Directory.Generation, 0, 0), Replicas.Own);
    }

    public async Task ServeAsync() => await _silo.ServeAsync(Task.CompletedTask, CancellationToken.None).Soon();

    public async ValueTask DisposeAsync()
    {
        await _silo.DisposeAsync();
        _links.Stop();
        Directory.Delete(_folder, recursive: true);
    }
}
