using System.Buffers.Binary;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>The frames that a server sends: welcome, reply, watch event (ZooKeeper's wire protocol).</summary>
internal static class WireFrames
{
    /// <summary>Bytes of a request's xid and operation.</summary>
    public const int RequestHeaderBytes = 8;

    /// <summary>Length, xid, zxid and error code.</summary>
    public const int ReplyHeaderBytes = 20;

    /// <summary>The xid of a heartbeat, and of its answer.</summary>
    public const int PingXid = -2;

    private const int XidOffset = 4;
    private const int ZxidOffset = 8;
    private const int ErrorOffset = 16;
    private const int EventStateOffset = 24;
    private const int EventPathOffset = 32;
    private const int NotificationXid = -1;
    private const int SyncConnected = 3;

    /// <summary>
    /// Starts a reply. The caller appends the body to the writer, then <see cref="EndReply"/> closes it.
    /// </summary>
    /// <returns>Where the frame starts.</returns>
    public static int BeginReply(JuteWriter output, int xid, long zxid)
    {
        int start = output.Length;
        output.WriteInt(0);
        output.WriteInt(xid);
        output.WriteLong(zxid);
        output.WriteInt(0);
        return start;
    }

    /// <summary>Fills in the reply's length and code. A code other than 0 removes the body.</summary>
    public static void EndReply(JuteWriter output, int start, CoordErrorCode code)
    {
        if (code != CoordErrorCode.Ok)
        {
            output.Truncate(start + ReplyHeaderBytes);
            output.PatchInt(start + ErrorOffset, (int)code);
        }

        output.PatchInt(start, output.Length - start - sizeof(int));
    }

    /// <summary>Writes a whole reply.</summary>
    public static void Reply(
        JuteWriter output, int xid, long zxid, CoordErrorCode code, ReadOnlySpan<byte> body = default)
    {
        int start = BeginReply(output, xid, zxid);
        output.WriteRaw(body);
        EndReply(output, start, code);
    }

    /// <summary>
    /// Writes the answer to a step of a SASL exchange. It has its token even after an error: the Java client reads one
    /// in any case, and would take its lack for a broken connection and try again for ever.
    /// </summary>
    public static void SaslReply(JuteWriter output, int xid, CoordErrorCode code, byte[]? token)
    {
        int start = BeginReply(output, xid, 0);
        output.WriteBufferOrNull(token);
        EndReply(output, start, CoordErrorCode.Ok);
        output.PatchInt(start + ErrorOffset, (int)code);
    }

    /// <summary>
    /// Writes a whole reply that was begun in a writer of its own. If possible, the writers exchange their buffers.
    /// A copy of a large reply would need new memory, and that takes long.
    /// </summary>
    public static void Move(JuteWriter reply, JuteWriter output, int xid, long zxid, CoordErrorCode code)
    {
        reply.PatchInt(XidOffset, xid);
        reply.PatchLong(ZxidOffset, zxid);
        EndReply(reply, 0, code);
        // A reply that was refused is short, but its buffer may be large. The client's output counts only the length.
        if (output.Length <= Math.Min(reply.Length, reply.Capacity - reply.Length)
            && reply.Length >= reply.Capacity / 4)
        {
            Prepend(output.Written, reply);
            output.Exchange(reply);
        }
        else
        {
            output.WriteRaw(reply.Written);
        }
    }

    /// <summary>
    /// The zxid of an event that no single write fired: a client missed it and hears of it on its return.
    /// </summary>
    public const long NoZxid = -1;

    /// <summary>Writes a watch event.</summary>
    /// <param name="output">Where to write.</param>
    /// <param name="zxid">The write that fired the watch, as in ZooKeeper 3.9; or <see cref="NoZxid"/>.</param>
    /// <param name="type">What happened.</param>
    /// <param name="path">The znode.</param>
    public static void Event(JuteWriter output, long zxid, int type, ReadOnlySpan<byte> path)
    {
        // In one piece, because one write may have a hundred thousand events.
        Span<byte> frame = output.Reserve(EventPathOffset + path.Length);
        BinaryPrimitives.WriteInt32BigEndian(frame, frame.Length - sizeof(int));
        BinaryPrimitives.WriteInt32BigEndian(frame[XidOffset..], NotificationXid);
        BinaryPrimitives.WriteInt64BigEndian(frame[ZxidOffset..], zxid);
        BinaryPrimitives.WriteInt32BigEndian(frame[ErrorOffset..], (int)CoordErrorCode.Ok);
        BinaryPrimitives.WriteInt32BigEndian(frame[ReplyHeaderBytes..], type);
        BinaryPrimitives.WriteInt32BigEndian(frame[EventStateOffset..], SyncConnected);
        BinaryPrimitives.WriteInt32BigEndian(frame[(EventPathOffset - sizeof(int))..], path.Length);
        path.CopyTo(frame[EventPathOffset..]);
    }

    /// <summary>
    /// Writes the answer to a <see cref="ConnectRequest"/>. An answer of zeros turns the client away.
    /// </summary>
    /// <param name="output">Where to write.</param>
    /// <param name="timeoutMs">The negotiated time-out, in milliseconds.</param>
    /// <param name="sessionId">The session.</param>
    /// <param name="password">Its password.</param>
    /// <param name="readOnly">Whether writes will be refused; null for a client that does not know read-only
    /// servers.</param>
    public static void Welcome(
        JuteWriter output, int timeoutMs, long sessionId, ReadOnlySpan<byte> password, bool? readOnly)
    {
        int start = output.Length;
        output.WriteInt(0);
        output.WriteInt(0);
        output.WriteInt(timeoutMs);
        output.WriteLong(sessionId);
        output.WriteBuffer(password);
        if (readOnly is { } isReadOnly)
        {
            output.WriteBool(isReadOnly);
        }

        output.PatchInt(start, output.Length - start - sizeof(int));
    }

    private static void Prepend(ReadOnlySpan<byte> earlier, JuteWriter reply)
    {
        if (!earlier.IsEmpty)
        {
            ReadOnlySpan<byte> own = reply.Written;
            reply.Clear();
            Span<byte> both = reply.Reserve(earlier.Length + own.Length);
            own.CopyTo(both[earlier.Length..]);
            earlier.CopyTo(both);
        }
    }
}
