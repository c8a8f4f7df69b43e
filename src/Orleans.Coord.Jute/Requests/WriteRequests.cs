namespace Orleans.Coord.Jute;

/// <summary>Body of create, create2, createContainer and createTTL. Reads in place.</summary>
public readonly ref struct CreateRequest
{
    /// <summary>Which of the four operations it is.</summary>
    public OpCode Op { get; init; }

    /// <summary>The path, UTF-8, not validated.</summary>
    public ReadOnlySpan<byte> Path { get; init; }

    /// <summary>Whether the path is null.</summary>
    public bool PathIsNull { get; init; }

    /// <summary>The data.</summary>
    public ReadOnlySpan<byte> Data { get; init; }

    /// <summary>Whether the data are null, which is not the same as empty.</summary>
    public bool DataIsNull { get; init; }

    /// <summary>The access control list as it is on the wire, not validated.</summary>
    public ReadOnlySpan<byte> Acl { get; init; }

    /// <summary>The mode, as ZooKeeper's number.</summary>
    public int Flags { get; init; }

    /// <summary>Time to live, in milliseconds; −1 in requests without one.</summary>
    public long TtlMs { get; init; }

    /// <summary>Reads the record. If that fails, the reader says so.</summary>
    public static CreateRequest Read(OpCode op, ref JuteReader reader)
    {
        ReadOnlySpan<byte> path = reader.ReadBuffer(out bool pathIsNull);
        ReadOnlySpan<byte> data = reader.ReadBuffer(out bool dataIsNull);
        return new CreateRequest
        {
            Op = op,
            Path = path,
            PathIsNull = pathIsNull,
            Data = data,
            DataIsNull = dataIsNull,
            Acl = reader.SkipAcl(),
            Flags = reader.ReadInt(),
            TtlMs = op == OpCode.CreateTtl ? reader.ReadLong() : -1,
        };
    }

    /// <summary>Writes the record.</summary>
    /// <param name="writer">Where to write.</param>
    /// <param name="op">Which of the four operations.</param>
    /// <param name="path">The path.</param>
    /// <param name="data">The data.</param>
    /// <param name="acl">The access control list.</param>
    /// <param name="flags">The mode, as ZooKeeper's number.</param>
    /// <param name="ttlMs">Time to live, in milliseconds; written for createTTL only.</param>
    public static void Write(
        JuteWriter writer, OpCode op, ReadOnlySpan<char> path, ReadOnlySpan<byte> data, IReadOnlyList<Acl> acl,
        int flags, long ttlMs = -1)
    {
        writer.WriteString(path);
        writer.WriteBuffer(data);
        writer.WriteAcl(acl);
        writer.WriteInt(flags);
        if (op == OpCode.CreateTtl)
        {
            writer.WriteLong(ttlMs);
        }
    }
}

/// <summary>Body of setData, read in place.</summary>
public readonly ref struct SetDataRequest
{
    /// <summary>The path, UTF-8, not validated.</summary>
    public ReadOnlySpan<byte> Path { get; init; }

    /// <summary>Whether the path is null.</summary>
    public bool PathIsNull { get; init; }

    /// <summary>The data.</summary>
    public ReadOnlySpan<byte> Data { get; init; }

    /// <summary>Whether the data are null, which is not the same as empty.</summary>
    public bool DataIsNull { get; init; }

    /// <summary>The version that the znode must have; −1 for any.</summary>
    public int Version { get; init; }

    /// <summary>Reads the record. If that fails, the reader says so.</summary>
    public static SetDataRequest Read(ref JuteReader reader)
    {
        ReadOnlySpan<byte> path = reader.ReadBuffer(out bool pathIsNull);
        ReadOnlySpan<byte> data = reader.ReadBuffer(out bool dataIsNull);
        return new SetDataRequest
        {
            Path = path,
            PathIsNull = pathIsNull,
            Data = data,
            DataIsNull = dataIsNull,
            Version = reader.ReadInt(),
        };
    }

    /// <summary>Writes the record.</summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<char> path, ReadOnlySpan<byte> data, int version)
    {
        writer.WriteString(path);
        writer.WriteBuffer(data);
        writer.WriteInt(version);
    }
}

/// <summary>Body of setACL, read in place.</summary>
public readonly ref struct SetAclRequest
{
    /// <summary>The path, UTF-8, not validated.</summary>
    public ReadOnlySpan<byte> Path { get; init; }

    /// <summary>The access control list as it is on the wire, not validated.</summary>
    public ReadOnlySpan<byte> Acl { get; init; }

    /// <summary>The version of the list that the znode must have; −1 for any.</summary>
    public int Version { get; init; }

    /// <summary>Reads the record. If that fails, the reader says so.</summary>
    public static SetAclRequest Read(ref JuteReader reader) => new()
    {
        Path = reader.ReadString(),
        Acl = reader.SkipAcl(),
        Version = reader.ReadInt(),
    };

    /// <summary>Writes the record.</summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<char> path, IReadOnlyList<Acl> acl, int version)
    {
        writer.WriteString(path);
        writer.WriteAcl(acl);
        writer.WriteInt(version);
    }
}

/// <summary>
/// Body of our two operations that wrap another request: a numbered write, and a linearizable read, which has no
/// numbers. The wrapped request's body follows.
/// </summary>
public readonly record struct WrappedRequest
{
    /// <summary>The write's number, from 1; 0 in a read.</summary>
    public long Number { get; init; }

    /// <summary>The lowest number whose answer the client still waits for; 0 in a read.</summary>
    public long LowestUnanswered { get; init; }

    /// <summary>The operation that is wrapped.</summary>
    public OpCode Op { get; init; }

    /// <summary>Reads the record up to the wrapped request's body. If that fails, the reader says so.</summary>
    /// <param name="op">The wrapping operation.</param>
    /// <param name="reader">Where to read.</param>
    public static WrappedRequest Read(OpCode op, ref JuteReader reader)
    {
        bool isNumbered = op == OpCode.Numbered;
        return new WrappedRequest
        {
            Number = isNumbered ? reader.ReadLong() : 0,
            LowestUnanswered = isNumbered ? reader.ReadLong() : 0,
            Op = (OpCode)reader.ReadInt(),
        };
    }

    /// <summary>Writes the record up to the wrapped request's body.</summary>
    /// <param name="op">The wrapping operation.</param>
    /// <param name="writer">Where to write.</param>
    public void Write(OpCode op, JuteWriter writer)
    {
        if (op == OpCode.Numbered)
        {
            writer.WriteLong(Number);
            writer.WriteLong(LowestUnanswered);
        }

        writer.WriteInt((int)Op);
    }
}
