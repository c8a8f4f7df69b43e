using System.Buffers;
using System.Buffers.Binary;

namespace Orleans.Coord.Replication;

/// <summary>
/// The kind of an envelope between members; its first byte. The second byte is the highest feature level that the
/// sender knows. A member ignores kinds that it does not know.
/// So a new kind is sent only once the group's level includes it, unless its loss does no harm.
/// </summary>
/// <remarks>Older versions send the kinds 10 and 13 to 16, so these numbers must not be used again.</remarks>
internal enum EnvelopeKind : byte
{
    /// <summary>A message of the consensus core.</summary>
    Raft = 1,

    /// <summary>Writes from another member's clients, for the leader.</summary>
    Forward = 2,

    /// <summary>Sessions that were heard since the last acknowledged batch, and the batch's number.</summary>
    Touch = 3,

    /// <summary>The leader has counted all touches up to a batch.</summary>
    TouchAck = 4,

    /// <summary>The sender's state digests after some entries.</summary>
    Digest = 5,

    /// <summary>How far the sender has committed durably.</summary>
    Committed = 6,

    /// <summary>A piece of a large envelope.</summary>
    Piece = 7,

    /// <summary>How much of a large envelope has arrived.</summary>
    PieceAck = 8,

    /// <summary>Something for the operators, see <see cref="IMemberNotes"/>.</summary>
    Note = 9,

    /// <summary>An entry's index, and the touched sessions that end with it or before it.</summary>
    Ended = 11,

    /// <summary>The sender's <see cref="DiskState"/>, and the limit of its tree if that is full.</summary>
    Disk = 12,

    /// <summary>The leader cannot commit. The receiver must take entries, even if that fills its disk.</summary>
    Needed = 17,

    /// <summary>
    /// The sender's last applied index, or the largest number if nobody need wait. An overloaded member sends the cost
    /// of one entry as a negative number, which older versions read as far behind. See <see cref="GroupPace"/>.
    /// </summary>
    Applied = 18,

    /// <summary>The id of a guest. The sender asks whether that is a member. See <see cref="Guests"/>.</summary>
    VouchRequest = 19,

    /// <summary>The id that was asked about. It is in the sender's configuration.</summary>
    Vouch = 20,

    /// <summary>The sender's disk finishes no write. It has no body. See <see cref="HungDisks"/>.</summary>
    DiskHung = 21,

    /// <summary>The same as <see cref="Raft"/>, after <see cref="AddressedTenures"/> that are not both 0.</summary>
    RaftInTenure = 22,
}

/// <summary>
/// Writes this member's envelopes, one after the other, into one buffer. Reads those of other members.
/// </summary>
/// <param name="level">The highest feature level that this member knows.</param>
internal sealed class Envelope(byte level)
{
    /// <summary>Bytes of kind and level.</summary>
    public const int HeaderBytes = 2;

    private const int KeptBytes = 8 << 20;

    private ArrayBufferWriter<byte> _buffer = new();

    /// <summary>The highest feature level that this member knows.</summary>
    public byte Level => level;

    /// <summary>The envelope as far as it is written.</summary>
    public ReadOnlySpan<byte> Written => _buffer.WrittenSpan;

    /// <summary>Where its body is appended.</summary>
    public IBufferWriter<byte> Body => _buffer;

    /// <summary>Reads an envelope's head. Returns false if the bytes are not one.</summary>
    public static bool TryRead(
        ReadOnlyMemory<byte> envelope, out EnvelopeKind kind, out byte level, out ReadOnlyMemory<byte> body)
    {
        bool isWhole = envelope.Length >= HeaderBytes;
        kind = isWhole ? (EnvelopeKind)envelope.Span[0] : default;
        level = isWhole ? envelope.Span[1] : default;
        body = isWhole ? envelope[HeaderBytes..] : default;
        return isWhole;
    }

    /// <summary>Checks the shape of a body. Kinds that are not listed here are checked as they are read.</summary>
    public static bool IsWellFormed(EnvelopeKind kind, ReadOnlySpan<byte> body) => kind switch
    {
        EnvelopeKind.Touch or EnvelopeKind.Ended => !body.IsEmpty && body.Length % sizeof(long) == 0,
        EnvelopeKind.TouchAck or EnvelopeKind.Applied => body.Length == sizeof(long),
        EnvelopeKind.Digest => !body.IsEmpty && body.Length % (2 * sizeof(long)) == 0,
        EnvelopeKind.Disk => body is [<= (byte)DiskState.Spent, ..] && body.Length is 1 or 1 + sizeof(long),
        EnvelopeKind.RaftInTenure => body.Length > AddressedTenures.Bytes,
        EnvelopeKind.VouchRequest or EnvelopeKind.Vouch => body is [> 0],
        _ => true,
    };

    /// <summary>Starts the next envelope. This drops the one before.</summary>
    public Envelope Begin(EnvelopeKind kind)
    {
        if (_buffer.Capacity > KeptBytes)
        {
            _buffer = new ArrayBufferWriter<byte>();
        }

        _buffer.ResetWrittenCount();
        _buffer.Write([(byte)kind, level]);
        return this;
    }

    /// <summary>Appends bytes as they are.</summary>
    public Envelope Write(ReadOnlySpan<byte> bytes)
    {
        // At once, or the buffer would grow in many steps.
        bytes.CopyTo(_buffer.GetSpan(bytes.Length));
        _buffer.Advance(bytes.Length);
        return this;
    }

    /// <summary>Appends a number in four bytes.</summary>
    public Envelope WriteInt(int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(_buffer.GetSpan(sizeof(int)), value);
        _buffer.Advance(sizeof(int));
        return this;
    }

    /// <summary>Appends a number in eight bytes.</summary>
    public Envelope WriteLong(long value)
    {
        BinaryPrimitives.WriteInt64BigEndian(_buffer.GetSpan(sizeof(long)), value);
        _buffer.Advance(sizeof(long));
        return this;
    }
}
