using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Runs the operations that ClickHouse Keeper has in addition to ZooKeeper's.</summary>
internal sealed class KeeperWrites(TreeCore core, ZnodeCreation creation, ZnodeWrites writes, Quotas quotas)
{
    /// <summary>Runs one of these requests, alone or in a multi.</summary>
    public CoordErrorCode Run(in Command command, OpCode op, ref JuteReader reader, JuteWriter body)
    {
        if (core.FeatureLevel < Operation.Of(op).Level)
        {
            return CoordErrorCode.Unimplemented;
        }

        switch (op)
        {
            case OpCode.CheckNotExists:
                return CheckNotExists(command, NumberedPathRequest.Read(ref reader), reader.Failed);
            case OpCode.CreateIfNotExists:
                return CreateIfNotExists(command, CreateRequest.Read(op, ref reader), reader.Failed, body);
            case OpCode.RemoveRecursive:
                // The number is a limit here, not a version.
                return RemoveRecursive(command, NumberedPathRequest.Read(ref reader), reader.Failed);
            case OpCode.CheckStat:
                return CheckStat(command, CheckStatRequest.Read(ref reader), reader.Failed);
            default:
                Invariant.Check(op == OpCode.TryRemove);
                CoordErrorCode code = writes.Delete(command, NumberedPathRequest.Read(ref reader), reader.Failed);
                bool impossible = code is CoordErrorCode.NoNode or CoordErrorCode.BadVersion or CoordErrorCode.NotEmpty;
                return impossible ? CoordErrorCode.Ok : code;
        }
    }

    private CoordErrorCode CheckNotExists(in Command command, in NumberedPathRequest request, bool malformed)
    {
        CoordErrorCode code = core.Find(request.Path, malformed, Permissions.Read, command.Identities, out Znode node);
        return code == CoordErrorCode.NoNode ? CoordErrorCode.Ok
            : code != CoordErrorCode.Ok ? code
            : ZnodeWrites.IsExpected(request.Number, node.Version) ? CoordErrorCode.NodeExists
            : CoordErrorCode.Ok;
    }

    private CoordErrorCode CreateIfNotExists(
        in Command command, in CreateRequest request, bool malformed, JuteWriter body)
    {
        if (malformed)
        {
            return CoordErrorCode.MarshallingError;
        }

        CoordErrorCode code = CreateMode.Resolve(request, inMulti: false, command.Options, out CreateMode mode);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        code = creation.CreateZnode(command, request, mode, out _);
        if (code is not (CoordErrorCode.Ok or CoordErrorCode.NodeExists))
        {
            return code;
        }

        body.WriteBuffer(creation.Path);
        return CoordErrorCode.Ok;
    }

    private CoordErrorCode CheckStat(in Command command, in CheckStatRequest request, bool malformed)
    {
        CoordErrorCode code = core.Find(request.Path, malformed, Permissions.Read, command.Identities, out Znode node);
        return code != CoordErrorCode.Ok ? code
            : ZnodeWrites.IsExpected(request.Version, node.Version) && request.Matches(node.ToStat())
                ? CoordErrorCode.Ok
                : CoordErrorCode.BadVersion;
    }

    /// <summary>
    /// Deletes all or nothing. Before the first deletion, it checks that there are few enough znodes and that the
    /// caller may delete all of them.
    /// </summary>
    private CoordErrorCode RemoveRecursive(in Command command, in NumberedPathRequest request, bool malformed)
    {
        if (malformed)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (!ZnodePath.IsValid(request.Path) || ZnodeWrites.IsSystemPath(request.Path))
        {
            return CoordErrorCode.BadArguments;
        }

        if (core.Tree.Find(ZnodePath.Parent(request.Path)) is not { } parent)
        {
            return CoordErrorCode.Ok;
        }

        CoordErrorCode code = core.Judge(parent.Acl, Permissions.Delete, command.Identities);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        if (core.Tree.Find(request.Path) is not { } root)
        {
            return CoordErrorCode.Ok;
        }

        long count = 1L + root.Below;
        if (Plants.Built && core.Has(TreeFaults.ThrowInApply) && count > core.Budget.ZnodesLeft)
        {
            throw new OverflowException("planted");
        }

        if (count > (uint)request.Number || core.Budget.IsTooMuch(count, bytes: 0))
        {
            return CoordErrorCode.NotEmpty;
        }

        var doomed = new List<Znode>((int)count);
        code = Collect(root, request.Path, command.Identities, doomed, out long weight, out long bytes);
        if (code == CoordErrorCode.Ok && !core.Budget.TryChange(weight, bytes))
        {
            code = CoordErrorCode.NotEmpty;
        }

        if (code == CoordErrorCode.Ok)
        {
            Delete(doomed);
        }
        else
        {
            core.Budget.Visits += doomed.Count;
        }

        return code;
    }

    // Quotas may be among these znodes. All are counted before the first is deleted, so the order makes no difference.
    private void Delete(List<Znode> doomed)
    {
        // Counting changes the statistics znodes, which may be deleted here too. So read the lengths first.
        int[]? lengths = core.FeatureLevel >= FeatureLevels.Lists && quotas.Exist
            ? [.. doomed.Select(static node => node.Data.Length)]
            : null;
        for (int i = 0; i < doomed.Count; i++)
        {
            quotas.Leave(doomed[i], lengths?[i] ?? doomed[i].Data.Length);
        }

        for (int i = doomed.Count - 1; i >= 0; i--)
        {
            writes.DeleteUncounted(doomed[i]);
        }

        quotas.EndRun();
    }

    /// <summary>
    /// Finds all znodes to delete, parents first, and the bytes that this takes. The order of children differs between
    /// replicas, but the answer must not. So it looks at all znodes before it reports a missing right, and reports too
    /// many znodes instead if there are.
    /// </summary>
    private CoordErrorCode Collect(
        Znode root, ReadOnlySpan<byte> rootPath, ReadOnlySpan<byte> identities, List<Znode> found, out long weight,
        out long bytes)
    {
        weight = 0;
        bytes = 0;
        CoordErrorCode code = CoordErrorCode.Ok;
        var waiting = new Stack<(Znode Node, int PathLength, int Names)>();
        List<int> slots = [];
        waiting.Push((root, rootPath.Length, rootPath.Count((byte)'/')));
        while (waiting.TryPop(out (Znode Node, int PathLength, int Names) next))
        {
            found.Add(next.Node);
            weight += core.Budget.WeightOf(next.PathLength, next.Names);
            bytes += next.PathLength + next.Node.Data.Length;
            if (core.Budget.IsTooMuch(weight, bytes))
            {
                core.Budget.Visits += waiting.Count;
                return CoordErrorCode.NotEmpty;
            }

            // There may be more lists than one entry may judge. Then that is the answer, whichever came first.
            CoordErrorCode right = core.Judge(next.Node.Acl, Permissions.Delete, identities);
            code = right == CoordErrorCode.Ok || code == CoordErrorCode.BadArguments ? code : right;
            SortChildren(next.Node, slots);
            for (int i = slots.Count - 1; i >= 0; i--)
            {
                var child = new Znode(root.Store, slots[i]);
                waiting.Push((child, next.PathLength + 1 + child.Name.Length, next.Names + 1));
            }
        }

        return code;
    }

    // Neighbouring slots mostly lie together in memory. In the table's order, each child would miss the cache.
    private static void SortChildren(Znode parent, List<int> slots)
    {
        slots.Clear();
        foreach (Znode child in parent.Children)
        {
            slots.Add(child.Slot);
        }

        slots.Sort();
    }
}
