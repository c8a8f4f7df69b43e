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
            refusals.AddEvicted("it left replies unread");
        }

        Assert.Equal(2_000, refusals.Count);
        Assert.InRange(_lines.Count(static line => line.Event == 417), 1, 20);
    }

    [Theory]
    [InlineData(ClosingKind.Ordinary, 0, 0)]
    [InlineData(ClosingKind.Limit, 421, 1)]
    [InlineData(ClosingKind.Fault, 422, 0)]
    public void The_log_says_why_the_replica_has_closed_a_session(ClosingKind kind, int logged, int counted)
    {
        var replica = new LocalReplica(new ReplicaId(1), DispatchProxy.Create<ICoordFrontend, Idle>());
        var refusals = new GrainRefusals { Logger = this };
        new ReplicaConnection(replica, new(0, 0), new OutputLog(), refusals).Close("a good reason", kind);
        Assert.Equal(counted, refusals.Count);
        Assert.Equal(logged, _lines.SingleOrDefault(static line => line.Text.Contains("a good reason")).Event);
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
