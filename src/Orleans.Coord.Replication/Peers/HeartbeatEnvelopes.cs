using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>Tells a transport which envelopes only keep a group and its sessions alive.</summary>
internal static class HeartbeatEnvelopes
{
    /// <summary>Whether an idle group with idle clients sends such envelopes. They are quick to handle.</summary>
    public static bool Include(ReadOnlySpan<byte> envelope) => (EnvelopeKind)envelope[0] switch
    {
        EnvelopeKind.Raft => MessageCodec.IsHeartbeat(envelope[Math.Min(Envelope.HeaderBytes, envelope.Length)..]),
        EnvelopeKind.RaftInTenure =>
            MessageCodec.IsHeartbeat(envelope[(Envelope.HeaderBytes + AddressedTenures.Bytes)..]),
        EnvelopeKind.Committed or EnvelopeKind.Touch or EnvelopeKind.TouchAck => true,
        _ => false,
    };
}
