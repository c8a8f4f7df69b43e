using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>Tells a transport what an envelope is for, so that it can choose the cheapest way.</summary>
internal static class EnvelopeRoles
{
    /// <summary>The role of an envelope that this member has written.</summary>
    public static MessageRoles Of(ReadOnlySpan<byte> envelope) => (EnvelopeKind)envelope[0] switch
    {
        EnvelopeKind.Raft => MessageCodec.RoleOf(envelope[Math.Min(Envelope.HeaderBytes, envelope.Length)..]),
        EnvelopeKind.RaftInTenure => MessageCodec.RoleOf(envelope[(Envelope.HeaderBytes + AddressedTenures.Bytes)..]),
        EnvelopeKind.Committed or EnvelopeKind.Touch or EnvelopeKind.TouchAck => MessageRoles.Heartbeat,
        _ => MessageRoles.Other,
    };
}
