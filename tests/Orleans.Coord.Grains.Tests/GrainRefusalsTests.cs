using System.Reflection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Tests;

/// <summary>What the operator learns when a limit refuses an Orleans client.</summary>
public sealed class GrainRefusalsTests : ILogger
{
    private readonly List<(int Event, string Text)> _lines = [];

    [Fact]
    public void Each_refusal_is_counted_and_a_flood_takes_few_lines()
    {
        var refusals = new GrainRefusals { Logger = this };
        for (int i = 0; i < 1_000; i++)
        {
            refusals.Add("the same");
            refusals.Add($"number {i}");
        }

        Assert.Equal(2_000, refusals.Count);
        Assert.InRange(_lines.Count, 2, 200);
        refusals.LogFault("a defect");
        Assert.Equal(422, _lines[^1].Event);
    }

    [Fact]
    public void Many_disconnected_sessions_take_few_lines_and_refusals_do_not_hide_them()
    {
        var refusals = new GrainRefusals { Logger = this };
        for (int i = 0; i < 1_000; i++)
        {
            refusals.Add($"number {i}");
        }

        for (int i = 0; i < 1_000; i++)
        {
            refusals.AddUnread(2);
            refusals.AddUnanswered(1);
        }

        Assert.Equal(3_000, refusals.Count);
        Assert.InRange(_lines.Count(static line => line.Event == 417), 1, 20);
        Assert.InRange(_lines.Count(static line => line.Event == 418), 1, 20);
    }

    [Theory]
    [InlineData(ClosingKind.Ordinary, 0, 0)]
    [InlineData(ClosingKind.Limit, 421, 1)]
    [InlineData(ClosingKind.Fault, 422, 0)]
    public void The_log_says_why_the_replica_has_closed_a_session(ClosingKind kind, int logged, int counted)
    {
        var replica = new LocalReplica(
            new ReplicaId(1), DispatchProxy.Create<ICoordFrontend, Idle>(), null!, static (_, _) => true);
        var refusals = new GrainRefusals { Logger = this };
        new ReplicaConnection(replica, new OutputLog(new(0), () => { }), refusals).Close("a good reason", kind);
        Assert.Equal(counted, refusals.Count);
        Assert.Equal(logged, _lines.SingleOrDefault(static line => line.Text.Contains("a good reason")).Event);
    }

    [Fact]
    public void A_session_with_too_much_unread_output_is_logged_and_counted_once()
    {
        var replica = new LocalReplica(
            new ReplicaId(1), DispatchProxy.Create<ICoordFrontend, Idle>(), null!, static (_, _) => true);
        var refusals = new GrainRefusals { Logger = this };
        var unread = new OutputLog(new(0), () => { });
        unread.TryAdd(new byte[CoordLimits.MaxGrainOutputBytes]);
        var connection = new ReplicaConnection(replica, unread, refusals);
        for (int turn = 0; turn < 2; turn++)
        {
            connection.Output.WriteInt(0);
            connection.EndTurn();
        }

        Assert.Equal((true, 1), (connection.IsClosed, refusals.Count));
        Assert.Contains("MaxGrainOutputBytes", Assert.Single(_lines).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_huge_reply_is_neither_refused_nor_copied_in_the_turn()
    {
        var replica = new LocalReplica(
            new ReplicaId(1), DispatchProxy.Create<ICoordFrontend, Idle>(), null!, static (_, _) => true);
        var log = new OutputLog(new(0), () => { });
        var connection = new ReplicaConnection(replica, log, new GrainRefusals { Logger = this });
        connection.Output.Reserve(20 << 20).Fill(7);
        long before = GC.GetAllocatedBytesForCurrentThread();
        connection.EndTurn();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        connection.Output.WriteInt(0);
        Assert.Equal(20 << 20, log.Read(1).Frames.AsSpan().Count((byte)7));
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => _lines.Add((eventId.Id, formatter(state, exception)));

    /// <summary>Ignores every call.</summary>
    public class Idle : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => null;
    }
}
