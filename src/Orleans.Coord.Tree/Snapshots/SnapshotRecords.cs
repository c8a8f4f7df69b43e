using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// A znode as a snapshot stores it. <see cref="Fields"/> does not contain its place in the tree and its list yet.
/// </summary>
internal readonly ref struct ZnodeRecord
{
    private const int PackedCount = 16;

    public int Slot { get; private init; }

    /// <summary>−1 for the root.</summary>
    public int ParentSlot { get; private init; }

    public int ChildCount { get; private init; }

    public long AclId { get; private init; }

    public ZnodeFields Fields { get; private init; }

    public ReadOnlySpan<byte> Name { get; private init; }

    public ZnodeData Data { get; private init; }

    /// <summary>Reads a record of <see cref="SnapshotGroup.Znodes"/>.</summary>
    public static ZnodeRecord Read(scoped ref JuteReader reader)
    {
        (int slot, int parent, int children) = (reader.ReadInt(), reader.ReadInt(), reader.ReadInt());
        var kind = (ZnodeKind)reader.ReadByte();
        return new ZnodeRecord
        {
            Slot = slot,
            ParentSlot = parent,
            ChildCount = children,
            AclId = reader.ReadLong(),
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
            },
            Name = reader.ReadBuffer(),
            Data = new ZnodeData(reader.ReadBuffer(out bool isNull), isNull),
        };
    }

    /// <summary>Reads a record of <see cref="SnapshotGroup.PackedZnodes"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static ZnodeRecord ReadPacked(scoped ref JuteReader reader)
    {
        ReadOnlySpan<byte> head = reader.Rest;
        int at = 0;
        (long czxid, long ctime) = (head.Unpack(ref at), head.Unpack(ref at));
        (int nameBytes, int dataBytes) = ((int)head.Unpack(ref at), (int)head.Unpack(ref at) - 1);
        return new ZnodeRecord
        {
            Slot = (int)head.Unpack(ref at),
            ParentSlot = (int)head.Unpack(ref at) - 1,
            ChildCount = (int)head.Unpack(ref at),
            AclId = head.Unpack(ref at),
            Fields = new ZnodeFields
            {
                Kind = (ZnodeKind)head.Unpack(ref at),
                OwnerOrTtl = head.Unpack(ref at),
                Czxid = czxid,
                Mzxid = czxid + head.Unpack(ref at),
                Pzxid = czxid + head.Unpack(ref at),
                Ctime = ctime,
                Mtime = ctime + head.Unpack(ref at),
                Version = (int)head.Unpack(ref at),
                Aversion = (int)head.Unpack(ref at),
                CreatedChildren = (int)head.Unpack(ref at),
            },
            Name = reader.ReadRaw(at).IsEmpty ? default : reader.ReadRaw(nameBytes),
            Data = dataBytes == -1 ? new ZnodeData(default, true) : new ZnodeData(reader.ReadRaw(dataBytes), false),
        };
    }

    /// <summary>Writes a znode's record for one of the two groups of znodes.</summary>
    /// <returns>The record's last bytes if they are not in the znode's cell: the data. They never change.</returns>
    public static ReadOnlyMemory<byte> Write(Znode node, SnapshotGroup group, JuteWriter output)
    {
        node.Store.Read(node.Slot, out ZnodeFields fields, out ReadOnlySpan<byte> name, out ZnodeData data);
        int dataBytes = data.IsNull ? -1 : data.Length;
        if (group == SnapshotGroup.PackedZnodes)
        {
            WritePackedHead(node, fields, name, dataBytes, output);
        }
        else
        {
            WriteHead(node, dataBytes, output);
        }

        if (dataBytes > ZnodeLayout.MaxBodyBytes)
        {
            return node.Store.LargeBodyOf(node.Slot)!.Data;
        }

        output.WriteRaw(data.Bytes);
        return default;
    }

    // Later zxids and times are stored as differences, which are 0 for a znode that has never changed.
    private static void WritePackedHead(
        Znode node, in ZnodeFields fields, ReadOnlySpan<byte> name, int dataBytes, JuteWriter output)
    {
        ZnodeStore store = node.Store;
        Span<byte> head = stackalloc byte[PackedCount * PackedNumbers.MaxBytes];
        int length = 0;
        head.Pack(ref length, fields.Czxid);
        head.Pack(ref length, fields.Ctime);
        head.Pack(ref length, name.Length);
        head.Pack(ref length, dataBytes + 1);
        head.Pack(ref length, node.Slot);
        head.Pack(ref length, (store.Tables[fields.Table]?.Owner ?? -1) + 1);
        head.Pack(ref length, store.Tables[fields.Children]?.Count ?? 0);
        head.Pack(ref length, store.Acls[fields.Acl].Id);
        head.Pack(ref length, (byte)fields.Kind);
        head.Pack(ref length, fields.OwnerOrTtl);
        head.Pack(ref length, fields.Mzxid - fields.Czxid);
        head.Pack(ref length, fields.Pzxid - fields.Czxid);
        head.Pack(ref length, fields.Mtime - fields.Ctime);
        head.Pack(ref length, fields.Version);
        head.Pack(ref length, fields.Aversion);
        head.Pack(ref length, fields.CreatedChildren);
        output.WriteRaw(head[..length]);
        output.WriteRaw(name);
    }

    private static void WriteHead(Znode node, int dataBytes, JuteWriter output)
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
        output.WriteInt(dataBytes);
    }
}

/// <summary>A session as a snapshot stores it.</summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct SessionRecord(
    long Id, int TimeoutMs, int Generation, long LastPosition, byte[] PasswordHash, KeptState? Results = null)
{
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
