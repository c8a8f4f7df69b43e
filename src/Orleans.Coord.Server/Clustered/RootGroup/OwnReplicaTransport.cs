using System.Net;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Connects a session of the SDK to this silo's own replica, as a holder of the key. The thread that sends also posts
/// to the replica, so heartbeats need no thread of the pool.
/// </summary>
internal sealed class OwnReplicaTransport : MemoryTransport, IOutputSink
{
    private readonly ReplicaConnection _connection;
    private readonly int _maxFrameBytes;
    private bool _hasConnected;

    /// <exception cref="ReplicaRefusedException">The replica has not started yet.</exception>
    public OwnReplicaTransport(LocalReplicas replicas)
    {
        // Grain calls end when the silo begins to stop, but Orleans writes to its membership table after that.
        LocalReplica own = replicas.Own;
        own = own.Frontend is ReplicaPump pump ? own with { Failed = pump.Stopped } : own;
        _maxFrameBytes = replicas.MaxFrameBytes;
        _connection = new ReplicaConnection(own, replicas.BudgetsOf(own), this, replicas.Refusals)
        {
            RemoteEndPoint = new(IPAddress.Loopback, 0),
            TransportIdentities = KeyHolders.Identities,
        };
    }

    long IOutputSink.UnreadBytes => Incoming.Length;

    public override int Receive(Span<byte> buffer)
    {
        int count = base.Receive(buffer);
        _connection.CountOutput();
        return count;
    }

    public override void Dispose()
    {
        _connection.Abort();
        base.Dispose();
    }

    void IOutputSink.Add(ReadOnlySpan<byte> frames) => _ = Incoming.Add(frames.ToArray());

    void IOutputSink.End() => Incoming.End();

    protected override Task Send(byte[] frames)
    {
        FrameScan scan = FrameDecoder.Scan(frames, FrameDecoder.MinRequestBytes, _maxFrameBytes);
        if (scan.Bytes != frames.Length || _connection.IsClosed)
        {
            // As at a port, a request that is too large ends the connection.
            _connection.Abort();
            return Task.CompletedTask;
        }

        if (_hasConnected)
        {
            _connection.Post(frames, scan.Frames);
        }
        else
        {
            _hasConnected = true;
            _connection.Connect(ConnectRequest.TryRead(frames.AsSpan(FrameDecoder.PrefixBytes))!);
        }

        return _connection.WaitForRoomAsync();
    }
}
