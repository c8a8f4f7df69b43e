using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Text;
using System.Text.Json;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// Serves those who connect to the port for members with the members' key or certificate, but are no members: silos
/// that keep Orleans' membership in the tree, Orleans clients, and machines that want to join. They could pose as a
/// member, so they may do anything. The server name of the TLS handshake says what they want.
/// </summary>
/// <param name="settings">Checked settings.</param>
/// <param name="name">The name of the group.</param>
/// <param name="replica">This member.</param>
/// <param name="memory">What it remembers about the others' data.</param>
[SuppressMessage("Design", "CA1001", Justification = "The gateway stops with the links that use it.")]
internal sealed class KeyHolders(CoordSettings settings, string name, ReplicaHost replica, PeerMemory memory)
{
    /// <summary>Asks for a <see cref="MemberDescription"/>.</summary>
    public const string DescribeName = "describe." + EnsembleCertificate.HostName;

    private readonly Lock _gate = new();
    private readonly int _mounts = Mounts.Above(replica.Directory.Path);
    private GatewayServer? _gateway;

    /// <summary>What the key proves.</summary>
    public static IReadOnlyList<(string Scheme, string Id)> Identities => EnsembleLogin.Identities;

    /// <summary>Whether this member has a link with another one, in either direction.</summary>
    public Func<ReplicaId, bool> Hears { get; init; } = static _ => false;

    private static IEnumerable<ReplicaId> AllIds =>
        Enumerable.Range(1, byte.MaxValue).Select(static id => new ReplicaId((byte)id));

    /// <summary>Serves a connection until it ends. Returns null at once if it is a member's link.</summary>
    public Task? TryServe(SslStream stream, IPEndPoint remote, CancellationToken stopping) =>
        stream.TargetHostName switch
        {
            EnsembleLogin.ServerName => GatewayUntil(stopping)
                .ServeAsync(new StreamWire(stream, stream, Identities, stopping), remote),
            DescribeName => DescribeAsync(stream, stopping),
            _ => null,
        };

    // It shares the replica's budgets with the port for clients, but not that port's limits on connections.
    private GatewayServer GatewayUntil(CancellationToken stopping)
    {
        lock (_gate)
        {
            if (_gateway is null)
            {
                var options = new GatewayOptions
                {
                    MaxFrameBytes = settings.MaxFrameBytes,
                    SavesMemory = settings.Memory.IsSmall,
                };
                _gateway = new GatewayServer(options, replica.Pump, replica.Loggers);
                stopping.Register(() => _ = _gateway.StopAsync());
            }

            return _gateway;
        }
    }

    private async Task DescribeAsync(SslStream stream, CancellationToken stopping)
    {
        try
        {
            MemberDescription description = await replica.AskAsync(Describe).WaitAsync(stopping)
                with { Mounts = _mounts };
            await stream.WriteAsync(JsonSerializer.SerializeToUtf8Bytes(description), stopping);
            await stream.ShutdownAsync();
        }
        catch (Exception e) when (
            e is IOException or OperationCanceledException or ObjectDisposedException or StorageException)
        {
            // The other side asks again.
        }
    }

    private MemberDescription Describe(Replica own) => new(
        settings.ReplicaId,
        name,
        settings.HasCluster && !settings.Join ? ClusterList.Of(settings).ToString() : "",
        [.. replica.Founders.Select(static id => (int)id.Value)],
        [.. AllIds.Where(memory.Knows).Select(static id => (int)id.Value)],
        [.. own.Machine.Ensemble.Removed.Select(static gone => (int)gone.Id)],
        own.CanServe ? Encoding.UTF8.GetString(own.Machine.Ensemble.ToText()) : "")
    {
        IsEmpty = replica.Founders.Count > 0 && Founding.IsEmpty(replica.Directory),
        ListsOnlyItself = own.StaysAlone,
        Returned = own.Machine.Ensemble.Returned,
        NextReturn = own.NextReturn,
        Heard = [.. AllIds.Where(Hears).Select(static id => (int)id.Value)],
        Incarnations = AllIds.Where(id => memory.Find(id) is not null)
            .ToDictionary(static id => (int)id.Value, id => memory.Find(id)!.Value.Incarnation),
    };
}
