using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Tests;

/// <summary>A connection over grains obeys the same budgets as a socket.</summary>
public sealed class ReplicaConnectionTests : ICoordFrontend
{
    private const int Limit = 16 << 20;

    private readonly ClientBudgets _budgets = new(Limit, Limit);
    private readonly OutputLog _output = new();
    private readonly GrainRefusals _refusals = new();
    private readonly List<ClientFrames> _unanswered = [];
    private readonly ReplicaConnection _connection;
    private int _renewals;

    public ReplicaConnectionTests() => _connection = new ReplicaConnection(
        new LocalReplica(new ReplicaId(1), this), _budgets, _output, _refusals);

    [Fact]
    public void Answers_keep_a_session_alive_only_while_its_client_waits_for_room_and_reads()
    {
        Assert.True(Post(100).IsCompleted);
        Answer(100);
        Assert.Equal(0, _renewals);

        Assert.False(Post(5 << 20).IsCompleted);
        Answer(100);
        Assert.Equal(1, _renewals);

        Answer(5 << 20);
        Assert.Equal((true, false, 1), (_connection.IsOutputFull, _connection.IsClosed, _renewals));
    }

    [Fact]
    public void Calls_wait_beyond_the_window_and_are_refused_beyond_the_budget()
    {
        Task room = Post(5 << 20);
        Assert.Equal((false, false), (room.IsCompleted, _connection.IsOverBudget));
        Assert.Same(room, Post(Limit));
        Assert.True(_connection.IsOverBudget);

        _unanswered.ForEach(static frames => frames.Release());
        Assert.Equal((true, false, 0), (room.IsCompleted, _connection.IsOverBudget, _budgets.Requests.Bytes));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Output_counts_until_the_client_confirms_it_or_is_closed(bool confirms)
    {
        Answer(Limit * 3 / 4);
        Assert.True(_connection.IsOutputFull && _budgets.Replies.IsShort);
        _budgets.Sweep(0);
        _output.Forget(confirms ? 1 : 0);
        _connection.CountOutput();
        _budgets.Sweep(CoordLimits.MaxStallMs);
        Assert.Equal((0, 0), (_budgets.Replies.Bytes, _output.UnreadBytes));
        Assert.Equal(confirms ? (false, 0, 1) : (true, 1, 0), (_connection.IsClosed, (int)_refusals.Count, _renewals));
    }

    void ICoordFrontend.Drained(IClientConnection connection) => _renewals++;

    void ICoordFrontend.Connect(IClientConnection connection, ConnectRequest request) => Assert.Fail("unexpected");

    void ICoordFrontend.Receive(IClientConnection connection, ClientFrames frames) => _unanswered.Add(frames);

    void ICoordFrontend.Disconnected(IClientConnection connection) => Assert.True(_connection.IsClosed);

    void ICoordFrontend.Inspect(Action<Replica> inspection) => Assert.Fail("unexpected");

    void ICoordFrontend.FlushLater(ITurnOutput output) => Assert.Fail("unexpected");

    private Task Post(int bytes)
    {
        _connection.Post(new byte[bytes]);
        return _connection.WaitForRoomAsync();
    }

    private void Answer(int bytes)
    {
        _connection.Output.WriteBuffer(new byte[bytes]);
        _connection.EndTurn();
    }
}
