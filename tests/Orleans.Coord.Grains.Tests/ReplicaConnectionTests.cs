using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Tests;

public sealed class ReplicaConnectionTests : ICoordFrontend
{
    private readonly ReplicaConnection _connection;
    private int _renewals;

    public ReplicaConnectionTests() => _connection = new ReplicaConnection(
        new LocalReplica(new ReplicaId(1), this, null!, static (_, _) => true),
        new OutputLog(new(0), () => { }), new());

    [Fact]
    public void Answers_keep_a_session_alive_only_while_its_client_waits_for_room_and_reads()
    {
        Assert.True(_connection.PostAsync(new byte[100]).IsCompleted);
        Answer(100);
        Assert.Equal(0, _renewals);

        Assert.False(_connection.PostAsync(new byte[5 << 20]).IsCompleted);
        Answer(100);
        Assert.Equal(1, _renewals);

        Answer((int)CoordLimits.MaxGrainOutputBytes / 2);
        Assert.Equal((true, false, 1), (_connection.IsOutputFull, _connection.IsClosed, _renewals));
    }

    void ICoordFrontend.Drained(IClientConnection connection) => _renewals++;

    void ICoordFrontend.Connect(IClientConnection connection, ConnectRequest request) => Assert.Fail("unexpected");

    void ICoordFrontend.Receive(IClientConnection connection, ClientFrames frames)
    {
        // The requests stay unanswered.
    }

    void ICoordFrontend.Disconnected(IClientConnection connection) => Assert.Fail("unexpected");

    void ICoordFrontend.Inspect(Action<Replica> inspection) => Assert.Fail("unexpected");

    void ICoordFrontend.FlushLater(ITurnOutput output) => Assert.Fail("unexpected");

    private void Answer(int bytes)
    {
        _connection.Output.WriteBuffer(new byte[bytes]);
        _connection.EndTurn();
    }
}
