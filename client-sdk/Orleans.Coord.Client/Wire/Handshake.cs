using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>The server's first frame.</summary>
/// <param name="TimeoutMs">The negotiated session time-out; 0 or less if the session is gone.</param>
/// <param name="SessionId">The session.</param>
/// <param name="Password">The password that resumes the session.</param>
/// <param name="IsReadOnly">Whether the server accepts no writes.</param>
/// <param name="AskedAtMs">When the request was sent. The server counts the time-out from a later moment.</param>
internal sealed record Welcome(int TimeoutMs, long SessionId, byte[] Password, bool IsReadOnly, long AskedAtMs)
{
    /// <summary>
    /// Whether only a server without a majority knows the session. The next server replaces it with a new one.
    /// </summary>
    public bool IsProvisional { get; init; }
}

/// <summary>The exchange of the first frames on a new connection. It blocks (<see cref="Attempt"/>).</summary>
internal static class Handshake
{
    // The largest frame expected here: a welcome, or anything that may come before the confirmation that a session is
    // closed.
    private const int MaxFrameBytes = 64 * 1024;

    /// <summary>Asks a silo for a namespace, before anything else.</summary>
    /// <param name="transport">A new connection to the default tree's port.</param>
    /// <param name="name">The namespace.</param>
    /// <param name="id">See <see cref="NamespacePin.Id"/>.</param>
    /// <exception cref="CoordException">The silo does not have it.</exception>
    public static void Choose(Transport transport, string name, long id)
    {
        Span<byte> answer = stackalloc byte[NamespaceRequest.AnswerBytes];
        transport.Write(new NamespaceRequest(name, id).ToBytes());
        transport.ReadExactly(answer);
        if (NamespaceRequest.ReadAnswer(answer) is not NamespaceAnswer.Chosen and var refusal)
        {
            throw refusal switch
            {
                NamespaceAnswer.Other => new OtherNamespaceException($"the namespace {name} was deleted"),
                NamespaceAnswer.NoGrid => new CoordException(
                    CoordErrorCode.ConnectionLoss, null, $"the silo has no namespace {name}, and no other one yet"),
                _ => NamespaceDirectory.Missing(name, isPool: refusal == NamespaceAnswer.Pool),
            };
        }
    }

    /// <summary>Asks for a session. Throws <see cref="IOException"/> if the server turns the client away.</summary>
    public static Welcome Run(Transport transport, long lastZxid, CoordClientOptions options, Welcome? session)
    {
        var writer = new JuteWriter();
        writer.WriteInt(0);
        writer.WriteInt(0);
        writer.WriteLong(lastZxid);
        writer.WriteInt((int)options.SessionTimeout.TotalMilliseconds);
        writer.WriteLong(session?.SessionId ?? 0);
        writer.WriteBuffer(session?.Password ?? new byte[CoordLimits.PasswordBytes]);
        writer.WriteBool(options.AllowReadOnly);
        writer.PatchInt(0, writer.Length - sizeof(int));

        long askedAt = HeartbeatThread.NowMs;
        transport.Write(writer.Written);
        return Parse(ReadFrame(transport), askedAt);
    }

    /// <summary>Makes one request on a connection that carries no others yet, and waits for its answer.</summary>
    public static CoordResult<T> Ask<TOperation, T>(Transport transport, int xid, TOperation operation)
        where TOperation : struct, IOperation<T>
    {
        var writer = new JuteWriter();
        writer.WriteInt(0);
        writer.WriteInt(xid);
        writer.WriteInt((int)operation.Code);
        operation.Write(writer, watch: false);
        writer.PatchInt(0, writer.Length - sizeof(int));
        transport.Write(writer.Written);
        while (true)
        {
            var reader = new JuteReader(ReadFrame(transport));
            int answered = reader.ReadInt();
            reader.ReadLong();
            var code = (CoordErrorCode)reader.ReadInt();
            T? value = answered == xid && code == CoordErrorCode.Ok ? operation.Read(ref reader) : default;
            if (reader.Failed)
            {
                throw new IOException("The server's answer is not valid");
            }

            // Any other frame is a watch event.
            if (answered == xid)
            {
                return new(code, value);
            }
        }
    }

    private static byte[] ReadFrame(Transport transport)
    {
        byte[] head = new byte[sizeof(int)];
        transport.ReadExactly(head);
        int length = new JuteReader(head).ReadInt();
        if (length is < 0 or > MaxFrameBytes)
        {
            throw new IOException($"The server sent a frame of {length} bytes, which is not valid here");
        }

        byte[] body = new byte[length];
        transport.ReadExactly(body);
        return body;
    }

    private static Welcome Parse(byte[] body, long askedAt)
    {
        var reader = new JuteReader(body);
        reader.ReadInt();
        (int timeoutMs, long sessionId, byte[] password) =
            (reader.ReadInt(), reader.ReadLong(), reader.ReadBuffer().ToArray());
        // ZooKeeper before 3.4 leaves the last byte out.
        bool isReadOnly = !reader.Failed && !reader.Rest.IsEmpty && reader.ReadBool();
        var welcome = new Welcome(timeoutMs, sessionId, password, isReadOnly, askedAt);
        return reader.Failed ? throw new IOException("The server's first answer is not valid") : welcome;
    }
}
