namespace Orleans.Coord.Jute;

/// <summary>A client's first frame. It asks for a new session, or for one that the client has.</summary>
/// <param name="ProtocolVersion">0.</param>
/// <param name="LastZxidSeen">The newest zxid that the client has seen. A server that is behind it must turn the client
/// away.</param>
/// <param name="TimeoutMs">The session time-out that the client asks for, in milliseconds.</param>
/// <param name="SessionId">0 for a new session.</param>
/// <param name="Password">The session's password, 16 bytes. Ignored for a new session.</param>
/// <param name="CanBeReadOnly">Whether the client accepts a read-only server; false if it did not say.</param>
/// <param name="HasReadOnlyByte">Whether the client sent that byte. If so, the answer has one too.</param>
public sealed record ConnectRequest(
    int ProtocolVersion,
    long LastZxidSeen,
    int TimeoutMs,
    long SessionId,
    ReadOnlyMemory<byte> Password,
    bool CanBeReadOnly,
    bool HasReadOnlyByte)
{
    /// <summary>Reads the record from a frame's body; null if the bytes hold none, or are too many.</summary>
    public static ConnectRequest? TryRead(ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body.Length < CoordLimits.MaxConnectBytes ? body : default);
        int version = reader.ReadInt();
        long zxid = reader.ReadLong();
        int timeout = reader.ReadInt();
        long session = reader.ReadLong();
        byte[] password = reader.ReadBuffer().ToArray();
        bool hasReadOnly = !reader.Rest.IsEmpty;
        bool readOnly = hasReadOnly && reader.ReadBool();
        return reader.Failed ? null : new(version, zxid, timeout, session, password, readOnly, hasReadOnly);
    }
}
