namespace Orleans.Coord.Jute;

/// <summary>What a silo answers to a <see cref="NamespaceRequest"/>: one frame with this number.</summary>
internal enum NamespaceAnswer
{
    /// <summary>The connection now leads to the namespace. After any other answer, the silo closes it.</summary>
    Chosen = 0,

    /// <summary>This silo knows no namespace of that name. It may be new, or the silo may have just started.</summary>
    Unknown = 1,

    /// <summary>The name is that of a pool.</summary>
    Pool = 2,

    /// <summary>The namespace that the client has used was deleted. The name may mean another one.</summary>
    Other = 3,

    /// <summary>This silo knows no namespaces at all: it starts, stops or carries none.</summary>
    NoGrid = 4,
}

/// <summary>
/// Chooses a namespace on the default tree's port. It is the four letters <c>nmsp</c>, and then a frame with the id and
/// the name. The client waits for the answer, and then goes on as on a new connection. A server that does not know the
/// letters reads them as a length that is too large, so it never takes the client for one of its default tree.
/// </summary>
/// <param name="Name">The namespace's name.</param>
/// <param name="Id">The id that the client has seen under this name; 0 for none.</param>
internal sealed record NamespaceRequest(string Name, long Id = 0)
{
    /// <summary>The four letters, as a number.</summary>
    public const int Word = ('n' << 24) | ('m' << 16) | ('s' << 8) | 'p';

    /// <summary>The largest frame that a silo reads.</summary>
    public const int MaxBytes = 1024;

    /// <summary>The size of an answer, with its length.</summary>
    public const int AnswerBytes = 2 * sizeof(int);

    /// <summary>Reads the frame, without its length; null if it is not valid. Further fields are ignored.</summary>
    public static NamespaceRequest? TryRead(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        (long id, string name) = (reader.ReadLong(), reader.ReadText());
        return reader.Failed ? null : new(name, id);
    }

    /// <summary>An answer, with its length.</summary>
    public static byte[] ToBytes(NamespaceAnswer answer) => [0, 0, 0, sizeof(int), 0, 0, 0, (byte)answer];

    /// <summary>Reads an answer, with its length.</summary>
    public static NamespaceAnswer ReadAnswer(ReadOnlySpan<byte> bytes) =>
        (NamespaceAnswer)new JuteReader(bytes[sizeof(int)..]).ReadInt();

    /// <summary>The letters and the frame.</summary>
    public byte[] ToBytes()
    {
        (JuteWriter frame, JuteWriter all) = (new(), new());
        frame.WriteLong(Id);
        frame.WriteString(Name);
        all.WriteInt(Word);
        all.WriteBuffer(frame.Written);
        return all.Written.ToArray();
    }
}
