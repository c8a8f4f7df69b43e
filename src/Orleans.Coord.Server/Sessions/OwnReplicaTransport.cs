using System.Net;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Sessions;

/// <summary>
/// Connects a session of the SDK to a replica in this process. The thread that sends also posts to the replica, so
/// heartbeats need no thread of the pool.
/// </summary>
/// <remarks>
/// A post never runs a turn here, because a turn may wait for the disk. The SDK calls with its locks held, and the one
/// thread that tells all holders in this process of a lost lock needs those too.
/// </remarks>
internal sealed class OwnReplicaTransport : MemoryTransport, IOutputSink
{
    private readonly ReplicaConnection _connection;
    private readonly Action _countOutput;
    private readonly int _maxFrameBytes;
    private bool _hasConnected;

    /// <param name="silo">The silo's limits.</param>
    /// <param name="replica">The replica.</param>
    /// <param name="holdsKey">
    /// True for the cluster's own sessions. Those of the application have the rights of any caller of a grain: they
    /// have no address, and no identity but their credentials.
    /// </param>
    public OwnReplicaTransport(LocalReplicas silo, LocalReplica replica, bool holdsKey)
    {
        _maxFrameBytes = silo.MaxFrameBytes;
        _connection = new(replica with { Failed = replica.Stopped }, silo.BudgetsOf(replica), this, silo.Refusals)
        {
            RemoteEndPoint = new(holdsKey ? IPAddress.Loopback : IPAddress.None, 0),
            TransportIdentities = holdsKey ? KeyHolders.Identities : [],
            IsOfSilo = !holdsKey,
            // If sessions or watches are short, those of the application do not use up the share of the znode grains.
            Origin = holdsKey ? IPAddress.Loopback : silo,
        };
        _countOutput = _connection.CountOutput;
    }

    long IOutputSink.UnreadBytes => Incoming.Length;

    public override int Receive(Span<byte> buffer)
    {
        int count = base.Receive(buffer);
        Round.RunAside(_countOutput);
        return count;
    }

    public override void RunWriter(Action write) => Round.Run(write);

    public override void Dispose()
    {
        Round.RunAside(_connection.Abort);
        base.Dispose();
    }

    void IOutputSink.Add(ReadOnlySpan<byte> frames) => _ = Incoming.Add(frames.ToArray());

    void IOutputSink.End() => Incoming.End();

    protected override Task Send(byte[] frames)
    {
        if (_connection.IsClosed)
        {
            // The replica's turn ends the connection after its last replies, which may say why it has closed it.
            return Task.CompletedTask;
        }

        FrameScan scan = FrameDecoder.Scan(frames, FrameDecoder.MinRequestBytes, _maxFrameBytes);
        if (scan.Bytes != frames.Length)
        {
            // As at a port, a request that is too large ends the connection.
            Round.RunAside(_connection.Abort);
            return Task.CompletedTask;
        }

        if (_hasConnected)
        {
            Round.RunAside(() => _connection.Post(frames, scan.Frames));
        }
        else
        {
            _hasConnected = true;
            ConnectRequest request = ConnectRequest.TryRead(frames.AsSpan(FrameDecoder.PrefixBytes))!;
            Round.RunAside(() => _connection.Connect(request));
        }

        return _connection.WaitForRoomAsync();
    }
}
