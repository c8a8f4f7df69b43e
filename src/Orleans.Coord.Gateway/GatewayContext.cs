using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>What all connections of one gateway share.</summary>
internal sealed record GatewayContext(
    GatewayOptions Options,
    ICoordFrontend Frontend,
    BufferPools Pools,
    GatewayCounters Counters,
    ConnectionLog Log,
    ConnectionTable Connections,
    FourLetterAnswers Words,
    TlsAcceptor? Tls,
    SharedIntake Intake,
    SharedMemory<IOutputOwner> Output,
    CommonOutputs Common,
    SharedMemory<UnfinishedRequests> Unfinished,
    TokenBucket NewSessions)
{
    /// <summary>If all connections leave this much output unread, it takes a quarter of the limit.</summary>
    public int OutputShare => Options.UnsentBytesOfAll == 0 ? int.MaxValue : (int)Math.Clamp(
        Options.UnsentBytesOfAll / 4 / Math.Max(1, Connections.Count),
        SharedMemory<IOutputOwner>.LittleBytes, int.MaxValue);
}
