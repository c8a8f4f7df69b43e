using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>What all connections of one gateway share.</summary>
internal sealed record GatewayContext(
    GatewayOptions Options,
    ICoordFrontend Frontend,
    BufferPools Pools,
    GatewayCounters Counters,
    ILogger Log,
    ConnectionTable Connections,
    FourLetterAnswers Words,
    TlsAcceptor? Tls,
    ClientBudgets Budgets,
    TokenBucket NewSessions)
{
    /// <summary>The window of each connection.</summary>
    public ConnectionWindow Window { get; } = new(
        Options.MaxOutstandingBytes, Options.MaxOutstandingRequestsOfConnection, Options.UnsentBytesToPause / 2);
}
