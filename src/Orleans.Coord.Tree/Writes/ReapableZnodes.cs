using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Deletes empty containers and expired TTL znodes. The leader looks for candidates. Replicas decide when they apply
/// its request. A container whose data or ACL were changed stays, because somebody keeps something in it, such as a
/// counter at the path of a lock. The exception is a container that lives by a TTL child, and goes with that child.
/// </summary>
internal sealed class ReapableZnodes(TreeCore core, ZnodeWrites writes)
{
    private static readonly byte[] Super = EncodeSuper();

    private int _cursor;

    // How many znodes the current round has not looked at.
    private int _left;

    private (long Applied, bool Any) _sample = (-1, false);

    /// <summary>See <see cref="CoordStateMachine.HasEmptyContainers"/>.</summary>
    public bool HasEmptyContainers =>
        (_sample = _sample.Applied == core.LastApplied ? _sample : (core.LastApplied, SampleHasEmptyContainer())).Any;

    /// <summary>See <see cref="CoordStateMachine.CollectReapable"/>.</summary>
    public bool Collect(long nowMs, int max, List<byte[]> paths)
    {
        const int LooksPerPath = 16;

        // Other clients' writes wait behind these paths in the log.
        const int MostBytes = 512 << 10;
        long looks = Math.Min(core.Tree.Reapable.Count, (long)max * LooksPerPath);
        _left = _left > 0 ? _left : core.Tree.Reapable.Count;
        int bytes = 0;
        for (int found = 0; looks > 0 && found < max && bytes < MostBytes; looks--, _left--)
        {
            if (_cursor >= core.Tree.Reapable.Count)
            {
                _cursor = 0;
            }

            Znode node = core.Tree[core.Tree.Reapable[_cursor++]]!.Value;
            if (IsReapable(node, nowMs) && !IsChangedContainer(node))
            {
                paths.Add(node.FullPath());
                bytes += CoordStateMachine.CostOfPath(paths[^1]);
                found++;
            }
        }

        _left = Math.Min(_left, core.Tree.Reapable.Count);
        return _left > 0 || bytes >= MostBytes;
    }

    /// <summary>See <see cref="CoordStateMachine.TryWriteReaping"/>.</summary>
    public bool TryWriteRequest(ReadOnlySpan<byte> path, long nowMs, JuteWriter body, JuteWriter command)
    {
        if (core.Tree.Find(path) is not { } node || !IsReapable(node, nowMs) || IsChangedContainer(node))
        {
            return false;
        }

        // A client's write may be in the log before this request. DeleteContainer would not notice one to a container,
        // and deletes only one znode. So the request is a multi that first checks the stat. There −1 matches anything.
        bool endsParent = KeepsContainerAlive(node);
        bool checks = (node.Kind == ZnodeKind.Container || endsParent) && core.HasExtensions
            && path.Length <= CoordLimits.MaxPathBytes;
        if (checks)
        {
            ZnodeFields seen = node.Fields;
            MultiHeader.Write(body, OpCode.CheckStat, done: false);
            body.WriteBuffer(path);
            body.WriteInt(seen.Version);
            body.WriteStat(new Stat(seen.Czxid, -1, -1, -1, -1, -1, seen.Aversion, -1, -1, -1, -1));
            WriteDelete(body, path);
            if (endsParent)
            {
                WriteDelete(body, path[..path.LastIndexOf((byte)'/')]);
            }

            MultiFormat.WriteEnd(body);
        }
        else
        {
            body.WriteBuffer(path);
        }

        CommandCodec.WriteRequest(
            command, CommandOptions.None, nowMs, 0, 0, 0, checks ? OpCode.Multi : OpCode.DeleteContainer,
            checks ? Super : default, body.Written);
        return true;
    }

    private static void WriteDelete(JuteWriter body, ReadOnlySpan<byte> path)
    {
        MultiHeader.Write(body, OpCode.Delete, done: false);
        body.WriteBuffer(path);
        body.WriteInt(-1);
    }

    // Curator's PersistentTtlNode is a container with data, whose owner keeps one TTL child alive. By default that
    // child is called touch. The path of a lock has had other children, and never ends this way.
    private static bool KeepsContainerAlive(Znode node) =>
        node is { Kind: ZnodeKind.Ttl, Parent: { Kind: ZnodeKind.Container, ChildCount: 1 } parent }
        && (parent.CreatedChildren == 1 || node.Name.SequenceEqual("touch"u8));

    private static byte[] EncodeSuper()
    {
        var identities = new JuteWriter();
        identities.WriteInt(1);
        identities.WriteString("super");
        identities.WriteString("");
        return identities.Written.ToArray();
    }

    private static bool IsChangedContainer(Znode node) =>
        node.Kind == ZnodeKind.Container && (node.Version != 0 || node.Fields.Aversion != 0);

    private bool SampleHasEmptyContainer()
    {
        const int Looks = 256;
        IndexedSet candidates = core.Tree.Reapable;
        for (int at = 0; at < candidates.Count; at += 1 + (candidates.Count / Looks))
        {
            Znode node = core.Tree[candidates[at]]!.Value;
            if (node.Kind == ZnodeKind.Container && IsReapable(node, core.LastTime) && !IsChangedContainer(node))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsReapable(Znode node, long nowMs) => node.ChildCount == 0 && node.Kind switch
    {
        ZnodeKind.Container => node.CreatedChildren != 0,
        ZnodeKind.Ttl => nowMs - node.Fields.Mtime > node.OwnerOrTtl,
        _ => false,
    };

    /// <summary>Runs the leader's request to delete one.</summary>
    public CoordErrorCode Delete(in Command command)
    {
        // Clients may not use it, because it checks no rights.
        if (command.SessionId != 0)
        {
            return CoordErrorCode.BadArguments;
        }

        var reader = new JuteReader(command.Body);
        ReadOnlySpan<byte> path = reader.ReadString();
        if (reader.Failed)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (!ZnodePath.IsValid(path) || ZnodeWrites.IsSystemPath(path))
        {
            return CoordErrorCode.BadArguments;
        }

        if (core.Tree.Find(path) is not { } node)
        {
            return CoordErrorCode.NoNode;
        }

        if (node.ChildCount > 0)
        {
            return CoordErrorCode.NotEmpty;
        }

        if (!IsReapable(node, core.LastTime))
        {
            return CoordErrorCode.BadVersion;
        }

        // No limit refuses it, but a deep znode takes longer.
        core.Budget.Visits += 2 * (core.Budget.WeightOf(path) - 1);
        writes.DeleteZnode(node, path);
        return CoordErrorCode.Ok;
    }
}
