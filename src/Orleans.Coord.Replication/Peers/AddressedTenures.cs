using System.Buffers.Binary;
using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Which holders of their ids the sender and the receiver of a consensus message are. Raft takes an id for one disk
/// that forgets nothing. So it must never count one holder's answer for another, however old a member's log is, and
/// whomever its links have admitted.
/// </summary>
/// <param name="From">The sender's own tenure.</param>
/// <param name="To">The receiver's: in the sender's configuration, or for an answer, the asker's.</param>
internal readonly record struct AddressedTenures(ushort From, ushort To)
{
    /// <summary>The length of both in an envelope.</summary>
    public const int Bytes = 2 * sizeof(ushort);

    /// <summary>Reads them from the start of an envelope's body.</summary>
    public static AddressedTenures Read(ReadOnlySpan<byte> body) =>
        new(BinaryPrimitives.ReadUInt16BigEndian(body), BinaryPrimitives.ReadUInt16BigEndian(body[sizeof(ushort)..]));

    /// <summary>Starts the envelope of a consensus message.</summary>
    public Envelope Begin(Envelope envelope) => this == default
        ? envelope.Begin(EnvelopeKind.Raft)
        : envelope.Begin(EnvelopeKind.RaftInTenure).WriteInt((From << 16) | To);

    /// <summary>
    /// Whether a member may take the message. It must be meant for this holder. A leader or a candidate may be a later
    /// holder than the member knows of, but an answer counts only from the one that the configuration names.
    /// </summary>
    public bool Fit(Message message, RaftNode raft)
    {
        ushort named = raft.Configuration.TenureOf(message.From);
        return To == raft.Tenure
            && (IsOrder(message) ? From >= named : From == named || !raft.Configuration.Contains(message.From));
    }

    /// <summary>Whether a leader or a candidate sends the message to the members of its configuration.</summary>
    public static bool IsOrder(Message message) => message switch
    {
        Append or Heartbeat or InstallSnapshot or TimeoutNow or RequestVote or PreVote => true,
        AppendResponse or HeartbeatResponse or InstallSnapshotResponse or RequestVoteResponse or PreVoteResponse
            or ReadIndexRequest or ReadIndexResponse => false,
    };
}
