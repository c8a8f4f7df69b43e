using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Deletes empty containers and expired TTL znodes. The leader looks for candidates. Replicas decide when they apply
/// its request.
/// </summary>
internal sealed class ReapableZnodes(TreeCore core, ZnodeWrites writes)
{
    private int _cursor;

    // How many znodes the current round has not looked at.
    private int _left;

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
            if (IsReapable(node, nowMs))
            {
                paths.Add(node.FullPath());
                bytes += CoordStateMachine.CostOfPath(paths[^1]);
                found++;
            }
        }

        _left = Math.Min(_left, core.Tree.Reapable.Count);
        return _left > 0 || bytes >= MostBytes;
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
