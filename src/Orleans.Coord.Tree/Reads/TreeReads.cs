using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Answers short reads from this replica's tree, with ZooKeeper's order of checks.</summary>
internal sealed class TreeReads(TreeCore core, VirtualNodes virtualNodes)
{
    // So many bytes of a reply weigh as much as one znode.
    private const int BytesPerZnode = 4096;

    private readonly LockTurns _turns = new(core);

    /// <summary>See <see cref="CoordStateMachine.Read"/>. Not for operations that are read in slices.</summary>
    public CoordErrorCode Read(
        OpCode op, ReadOnlySpan<byte> body, long sessionId, CallerIdentities who, JuteWriter reply)
    {
        switch (op)
        {
            case OpCode.WhoAmI:
                who.WriteClientInfos(reply);
                return CoordErrorCode.Ok;
            case OpCode.GetChanges:
                return GetChanges(body, who, reply);
            case OpCode.GetTurn:
                return _turns.Read(body, sessionId, who, reply);
            case var _ when Operation.Of(op).Kind != OperationKind.Read:
                return CoordErrorCode.Unimplemented;
        }

        var reader = new JuteReader(body);
        ReadOnlySpan<byte> path = reader.ReadBuffer(out bool isNull);
        bool watch = op != OpCode.GetAcl && reader.ReadBool() && sessionId != 0;
        if (reader.Failed || isNull)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (watch && !core.Watches.HasRoom(sessionId, path))
        {
            return CoordErrorCode.ThrottledOp;
        }

        CoordErrorCode code = ReadPath(op, path, who, reply);
        bool found = code == CoordErrorCode.Ok || (op == OpCode.Exists && code == CoordErrorCode.NoNode);
        if (watch && found)
        {
            core.ExtraWork += ReadWork.Watch;
            bool children = op is OpCode.GetChildren or OpCode.GetChildren2;
            core.Watches.Add(sessionId, who, path, children ? WatchKinds.Child : WatchKinds.Data);
        }

        return code;
    }

    private static void WriteChildren(Znode node, JuteWriter reply)
    {
        reply.WriteInt(node.ChildCount);
        foreach (Znode child in node.Children)
        {
            reply.WriteBuffer(child.Name);
        }
    }

    /// <summary>Writes the list. Callers without ADMIN see an x in place of digests.</summary>
    private static void WriteAcl(AclList acl, ReadOnlySpan<byte> identities, JuteWriter reply)
    {
        if (AclRules.Allows(acl, Permissions.Admin, identities))
        {
            reply.WriteRaw(acl.Encoded);
            return;
        }

        reply.WriteInt(acl.Index.Count);
        for (var entry = new AclEntries(acl.Encoded); entry.MoveNext();)
        {
            reply.WriteInt((int)entry.Permissions);
            reply.WriteBuffer(entry.Scheme);
            int colon = entry.Scheme.SequenceEqual("digest"u8) ? entry.Id.IndexOf((byte)':') : -1;
            if (colon < 0)
            {
                reply.WriteBuffer(entry.Id);
            }
            else
            {
                reply.WriteInt(colon + 2);
                reply.WriteRaw(entry.Id.Slice(0, colon));
                reply.WriteRaw(":x"u8);
            }
        }
    }

    /// <summary>See <see cref="CoordStateMachine.IsLongList"/>.</summary>
    public bool IsLongList(OpCode op, ReadOnlySpan<byte> body)
    {
        const int LongFrom = 2000;
        return op is OpCode.GetChildren or OpCode.GetChildren2
            && virtualNodes.FindReadable(new JuteReader(body).ReadBuffer())?.ChildTable
                is { Count: >= LongFrom } or { HasLongNames: true };
    }

    /// <summary>See <see cref="CoordStateMachine.WeightOfRead"/>.</summary>
    public int Weigh(OpCode op, ReadOnlySpan<byte> body, int identityBytes)
    {
        const int RequestBytesPerZnode = 1024;
        var reader = new JuteReader(body);
        op = op == OpCode.LinearizableRead ? WrappedRequest.Read(op, ref reader).Op : op;
        // A read in slices pays as it goes.
        int request = LongRead.IsLong(op) ? 0 : WriteShape.WeighNames(reader) + (body.Length / RequestBytesPerZnode);
        return request + WeighReply(op, reader, identityBytes);
    }

    private int WeighReply(OpCode op, JuteReader reader, int identityBytes)
    {
        const int OrdinaryIdentityBytes = 512;
        if (op == OpCode.GetChanges)
        {
            reader.ReadBuffer();
            reader.ReadInt();
            // Each change may compare all identities with another list.
            long bytes = core.History.BytesAfter(reader.ReadLong()) * (1 + (identityBytes / OrdinaryIdentityBytes));
            return (int)(bytes / BytesPerZnode);
        }

        if (op == OpCode.WhoAmI)
        {
            return identityBytes / BytesPerZnode;
        }

        // Each look at an access control list may hash all identities, and a request may need several.
        return (2 * identityBytes / BytesPerZnode) + WeighZnode(op, reader);
    }

    private int WeighZnode(OpCode op, JuteReader reader)
    {
        const int NamesPerZnode = 8;
        bool mayBeLarge = op is OpCode.GetChildren or OpCode.GetChildren2 or OpCode.GetAcl or OpCode.GetTurn
            or OpCode.FilteredList or OpCode.FilteredListWithStatsAndData or OpCode.ListRecursive
            || (op == OpCode.GetData && core.Tree.Root.Store.HasLargeBodies);
        return !mayBeLarge || virtualNodes.FindReadable(reader.ReadBuffer()) is not { } node ? 0
            : op == OpCode.GetData ? node.Data.Length / BytesPerZnode
            : op == OpCode.GetAcl ? node.Acl.Encoded.Length / BytesPerZnode
            : op == OpCode.ListRecursive ? (int)Math.Min(node.Below, (uint)reader.ReadInt()) / NamesPerZnode
            : node.ChildTable is { HasLongNames: true } ? node.ChildCount * (CoordLimits.MaxPathBytes / BytesPerZnode)
            : node.ChildCount / NamesPerZnode;
    }

    /// <summary>Reads one path, and sets no watch.</summary>
    public CoordErrorCode ReadPath(OpCode op, ReadOnlySpan<byte> path, CallerIdentities who, JuteWriter reply)
    {
        if (op == OpCode.Exists && path.Contains((byte)0))
        {
            return CoordErrorCode.BadArguments;
        }

        if (virtualNodes.FindReadable(path) is not { } node)
        {
            return CoordErrorCode.NoNode;
        }

        node.Read(out ZnodeFields fields, out ZnodeData data);
        AclList acl = core.Tree.Acls[fields.Acl];
        if (!acl.IsOpen && (op != OpCode.Exists || core.ReadRules.ExistsNeedsRead))
        {
            Permissions wanted = op == OpCode.GetAcl ? Permissions.Read | Permissions.Admin : Permissions.Read;
            core.ExtraWork += ReadWork.Judgement(acl, who.Encoded);
            if (!AclRules.Allows(acl, wanted, who.Encoded))
            {
                return CoordErrorCode.NoAuth;
            }
        }

        if (op is OpCode.GetChildren or OpCode.GetChildren2)
        {
            core.ExtraWork += (long)ReadWork.Name * node.ChildCount;
            WriteChildren(node, reply);
        }
        else if (op == OpCode.GetData)
        {
            reply.WriteBufferOrNull(data.Bytes, data.IsNull);
            who.Dialect = who.Dialect == ClientDialect.ZooKeeper ? VirtualNodes.DialectOf(path) : who.Dialect;
        }
        else if (op == OpCode.GetAcl)
        {
            WriteAcl(acl, who.Encoded, reply);
        }
        else
        {
            Invariant.Check(op == OpCode.Exists);
        }

        if (op != OpCode.GetChildren)
        {
            reply.WriteStat(node.ToStat(fields, data));
        }

        return CoordErrorCode.Ok;
    }

    private CoordErrorCode GetChanges(ReadOnlySpan<byte> body, CallerIdentities who, JuteWriter reply)
    {
        var reader = new JuteReader(body);
        ReadOnlySpan<byte> path = reader.ReadBuffer(out bool isNull);
        int scope = reader.ReadInt();
        long since = reader.ReadLong();
        if (reader.Failed || isNull)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (path.Length > CoordLimits.MaxWatchedPathBytes || !ZnodePath.IsValid(path) || scope is not (0 or 1)
            || since < 0)
        {
            return CoordErrorCode.BadArguments;
        }

        bool isThere = core.History.TryRead(
            since, path, subtree: scope == 1, core.LastApplied, who.Encoded, reply, out int looks);
        core.ExtraWork += (long)ReadWork.Visit * looks;
        return isThere ? CoordErrorCode.Ok : CoordErrorCode.HistoryLost;
    }
}
