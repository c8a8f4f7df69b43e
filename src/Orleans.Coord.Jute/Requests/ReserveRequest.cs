using System.Buffers.Binary;

namespace Orleans.Coord.Jute;

/// <summary>How much of the reserve a write may use, when a full tree or a low disk refuses ordinary writes.</summary>
internal enum ReserveLevel : byte
{
    /// <summary>An ordinary write.</summary>
    None,

    /// <summary>
    /// Entries of the grain directory. Callers decide how many grains are active, so these get only a part of it.
    /// </summary>
    Directory,

    /// <summary>What does not grow with the load: membership, the grid's znodes, singletons' locks and jobs.</summary>
    Cluster,

    /// <summary>
    /// An application's state that cannot fill the tree further, or hardly. It passes a full tree. But each write takes
    /// room in the log, so it does not pass a low disk.
    /// </summary>
    State,

    /// <summary>Clearing a state. It passes a full tree, and has the room of a delete on a low disk.</summary>
    Clearing,

    /// <summary>
    /// Less than an ordinary write: the keys of jobs and singletons, which grow with the application. They are refused
    /// before the tree is full, so that locks still have room.
    /// </summary>
    Keys,
}

/// <summary>
/// A write that claims the reserve: <see cref="Code"/>, the <see cref="ReserveLevel"/> as an int, then the request as
/// it would follow the xid. Its answer is that request's. The claim never reaches the log.
/// </summary>
internal static class ReserveRequest
{
    /// <summary>The operation on the wire.</summary>
    public const int Code = 1009;

    private const int HeaderBytes = 2 * sizeof(int);
    private const int ClaimBytes = 2 * sizeof(int);

    /// <summary>Writes the claim, after a request's xid. Writes nothing for an ordinary request.</summary>
    public static void Write(JuteWriter writer, ReserveLevel level)
    {
        if (level != ReserveLevel.None)
        {
            writer.WriteInt(Code);
            writer.WriteInt((int)level);
        }
    }

    /// <summary>Skips the claim of a frame, as <see cref="TracedRequest.Unwrap"/> skips a trace.</summary>
    /// <param name="frame">A request without its length.</param>
    /// <param name="level">What it claims. A level that this version does not know claims nothing.</param>
    /// <returns>How many bytes were skipped.</returns>
    public static int Unwrap(ref ReadOnlySpan<byte> frame, out ReserveLevel level)
    {
        level = ReserveLevel.None;
        if (frame.Length < HeaderBytes + ClaimBytes
            || BinaryPrimitives.ReadInt32BigEndian(frame[sizeof(int)..]) != Code)
        {
            return 0;
        }

        frame = frame[ClaimBytes..];
        uint claimed = BinaryPrimitives.ReadUInt32BigEndian(frame);
        level = claimed <= (uint)ReserveLevel.Keys ? (ReserveLevel)claimed : ReserveLevel.None;
        return ClaimBytes;
    }
}
