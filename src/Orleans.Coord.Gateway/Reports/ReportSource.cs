using System.Runtime.CompilerServices;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>The data for reports: the gateway's own state, and the replica's if a report needs it.</summary>
internal sealed record ReportSource(
    GatewayOptions Options,
    GatewayCounters Counters,
    ConnectionTable Connections,
    ClientBudgets Budgets,
    IServerReport? Replica,
    Func<(int Plain, int Tls)> Ports)
{
    private static readonly ServerStatistics _unasked = new() { Mode = "" };

    /// <summary>The line for lists of connections, sessions or watches, on all ports.</summary>
    public AnswerLine Lists { get; } = AnswerLine.ForLists();

    /// <summary>
    /// The mask that <c>gtmk</c> and <c>stmk</c> read and write. It starts as ZooKeeper's default, and has no effect
    /// here. All copies of this record share the box.
    /// </summary>
    public StrongBox<long> TraceMask { get; } = new(306);

    /// <summary>The replica's figures, as far as the report needs them.</summary>
    public ServerStatistics Server { get; private init; } = _unasked;

    /// <summary>The number that came with the request; 0 for most.</summary>
    public long Argument { get; private init; }

    /// <summary>Whether the request came through another silo, which has no member of this namespace.</summary>
    public bool IsCarried { get; init; }

    /// <summary>
    /// Collects the data for a report, and makes the report's change. Null if the replica does not answer in time, or
    /// if the report needs a replica that serves and this one does not.
    /// </summary>
    public async ValueTask<ReportSource?> AskAsync(Report report, long argument)
    {
        ServerStatistics? server = report.Needs switch
        {
            ReportNeeds.Nothing => _unasked,
            ReportNeeds.Replica => await Replica.TryReadAlwaysAsync(report.Parts),
            _ => await Replica.TryReadAsync(report.Parts),
        };
        if (server is null)
        {
            return null;
        }

        ReportSource source = this with { Server = server, Argument = argument };
        report.Change?.Invoke(source);
        return source;
    }
}
