using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// A znode as a snapshot stores it. <see cref="Fields"/> does not contain its place in the tree and its list yet.
/// </summary>
internal readonly ref struct ZnodeRecord
{
    /// <summary>The minimum length of a record, in bytes.</summary>
    public const int MinBytes = 89;

    private ZnodeRecord(ref JuteReader reader)
    {
        Slot = reader.ReadInt();
        ParentSlot = reader.ReadInt();
        ChildCount = reader.ReadInt();
        var kind = (ZnodeKind)reader.ReadByte();
        AclId = reader.ReadLong();
        Fields = new ZnodeFields
        {
            Kind = kind,
            OwnerOrTtl = reader.ReadLong(),
            Czxid = reader.ReadLong(),
            Mzxid = reader.ReadLong(),
            Pzxid = reader.ReadLong(),
            Ctime = reader.ReadLong(),
            Mtime = reader.ReadLong(),
            Version = reader.ReadInt(),
            Aversion = reader.ReadInt(),
            CreatedChildren = reader.ReadInt(),
        };
        Name = reader.ReadBuffer();
        ReadOnlySpan<byte> data = reader.ReadBuffer(out bool isNull);
        Data = new ZnodeData(data, isNull);
    }

    public int Slot { get; }

    /// <summary>−1 for the root.</summary>
    public int ParentSlot { get; }

    public int ChildCount { get; }

    public long AclId { get; }

    public ZnodeFields Fields { get; }

    public ReadOnlySpan<byte> Name { get; }

    public ZnodeData Data { get; }

    public static ZnodeRecord Read(ref JuteReader reader) => new(ref reader);

    /// <summary>Writes a znode's record.</summary>
    /// <returns>The record's last bytes if they are not in the znode's cell: the data. They never change.</returns>
    public static ReadOnlyMemory<byte> Write(Znode node, JuteWriter output)
    {
        ZnodeFields fields = node.Fields;
        output.WriteInt(node.Slot);
        output.WriteInt(node.Parent?.Slot ?? -1);
        output.WriteInt(node.ChildCount);
        output.WriteByte((byte)fields.Kind);
        output.WriteLong(node.Acl.Id);
        output.WriteLong(fields.OwnerOrTtl);
        output.WriteLong(fields.Czxid);
        output.WriteLong(fields.Mzxid);
        output.WriteLong(fields.Pzxid);
        output.WriteLong(fields.Ctime);
        output.WriteLong(fields.Mtime);
        output.WriteInt(fields.Version);
        output.WriteInt(fields.Aversion);
        output.WriteInt(fields.CreatedChildren);
        output.WriteBuffer(node.Name);
        ZnodeData data = node.Data;
        if (data.Length > ZnodeLayout.MaxBodyBytes)
        {
            output.WriteInt(data.Length);
            return node.Store.LargeBodyOf(node.Slot)!.Data;
        }

        output.WriteBufferOrNull(data.Bytes, data.IsNull);
        return default;
    }
}

/// <summary>A session as a snapshot stores it.</summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct SessionRecord(
    long Id, int TimeoutMs, int Generation, long LastPosition, byte[] PasswordHash, KeptState? Results = null)
{
    /// <summary>The minimum length of a record, in bytes.</summary>
    public const int MinBytes = 28;

    public static SessionRecord Of(Session session) =>
        new(
            session.Id, session.TimeoutMs, session.Generation, session.LastPosition, session.PasswordHash,
            session.Results?.Save());

    public static SessionRecord Read(ref JuteReader reader) =>
        new(reader.ReadLong(), reader.ReadInt(), reader.ReadInt(), reader.ReadLong(), reader.ReadBuffer().ToArray());

    public void Write(JuteWriter output)
    {
        output.WriteLong(Id);
        output.WriteInt(TimeoutMs);
        output.WriteInt(Generation);
        output.WriteLong(LastPosition);
        output.WriteBuffer(PasswordHash);
    }
}

/// <summary>The results kept for a session. Only sessions with results have such a record.</summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct ResultsRecord(long SessionId, KeptState State)
{
    private const int MinResultBytes = 24;

    public static ResultsRecord Read(ref JuteReader reader)
    {
        long session = reader.ReadLong();
        long lowest = reader.ReadLong();
        long last = reader.ReadLong();
        var results = new KeptResult[Math.Max(0, reader.ReadCount(MinResultBytes))];
        for (int i = 0; i < results.Length; i++)
        {
            results[i] = new KeptResult(
                reader.ReadLong(), reader.ReadLong(), (CoordErrorCode)reader.ReadInt(), reader.ReadBuffer().ToArray());
        }

        return new ResultsRecord(session, new KeptState(lowest, last, results));
    }

    public void Write(JuteWriter output)
    {
        output.WriteLong(SessionId);
        output.WriteLong(State.Lowest);
        output.WriteLong(State.Last);
        output.WriteInt(State.Results.Length);
        foreach (KeptResult result in State.Results)
        {
            output.WriteLong(result.Number);
            output.WriteLong(result.Zxid);
            output.WriteInt((int)result.Code);
            output.WriteBuffer(result.Body);
        }
    }
}
