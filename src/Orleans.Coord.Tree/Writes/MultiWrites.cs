using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Runs multi: several writes, of which all take effect or none.</summary>
internal sealed class MultiWrites(TreeCore core, ZnodeCreation creation, ZnodeWrites writes, KeeperWrites keeper)
{
    /// <summary>Runs a multi.</summary>
    public CoordErrorCode Run(in Command command, JuteWriter body)
    {
        if (!MultiFormat.IsMultiOfWrites(command.Body))
        {
            return CoordErrorCode.MarshallingError;
        }

        core.Tree.BeginUndoable();
        var reader = new JuteReader(command.Body);
        int operations = 0;
        while (MultiHeader.TryReadNext(ref reader, out OpCode op))
        {
            operations++;
            CoordErrorCode code = HasRoomToAnswer(command, body)
                ? RunInMulti(command, op, ref reader, body)
                : CoordErrorCode.BadArguments;
            if (code != CoordErrorCode.Ok)
            {
                RollBack();
                core.Triggers.Clear();
                body.Clear();
                if (code == CoordErrorCode.MarshallingError)
                {
                    return code;
                }

                WriteFailures(operations - 1, code, CountRest(ref reader), body);
                return CoordErrorCode.Ok;
            }
        }

        core.Tree.Commit();
        MultiFormat.WriteEnd(body);
        return CoordErrorCode.Ok;
    }

    // One operation's answer is at most its path and a stat. No entry that a link can carry comes near this limit.
    private static bool HasRoomToAnswer(in Command command, JuteWriter body)
    {
        const int StatAndHeaders = 256;
        return body.Length <= Array.MaxLength - StatAndHeaders - command.Body.Length;
    }

    private void RollBack()
    {
        if (Plants.Built && core.Has(TreeFaults.KeepFailedMulti))
        {
            core.Tree.Commit();
        }
        else
        {
            core.Tree.Rollback();
        }
    }

    private static int CountRest(ref JuteReader reader)
    {
        int rest = 0;
        while (MultiHeader.TryReadNext(ref reader, out OpCode op))
        {
            MultiHeader.Skip(op, ref reader);
            rest++;
        }

        return rest;
    }

    /// <summary>
    /// A failed multi succeeds as a request. Each of its results is an error code, 0 for operations that succeeded.
    /// </summary>
    private static void WriteFailures(int before, CoordErrorCode code, int after, JuteWriter body)
    {
        for (int i = 0; i < before; i++)
        {
            MultiFormat.WriteError(body, CoordErrorCode.Ok);
        }

        MultiFormat.WriteError(body, code);
        for (int i = 0; i < after; i++)
        {
            MultiFormat.WriteError(body, CoordErrorCode.RuntimeInconsistency);
        }

        MultiFormat.WriteEnd(body);
    }

    private CoordErrorCode RunInMulti(in Command command, OpCode op, ref JuteReader reader, JuteWriter body)
    {
        switch (op)
        {
            case OpCode.Delete:
                MultiFormat.WriteHeader(body, op);
                return writes.Delete(command, NumberedPathRequest.Read(ref reader), malformed: false);
            case OpCode.SetData:
                MultiFormat.WriteHeader(body, op);
                return writes.SetData(command, SetDataRequest.Read(ref reader), malformed: false, body);
            case OpCode.Check:
                MultiFormat.WriteHeader(body, op);
                return writes.Check(command, NumberedPathRequest.Read(ref reader), malformed: false, body: null);
            case OpCode.CheckNotExists:
            case OpCode.CreateIfNotExists:
            case OpCode.RemoveRecursive:
            case OpCode.CheckStat:
            case OpCode.TryRemove:
                MultiFormat.WriteHeader(body, op);
                return keeper.Run(command, op, ref reader, body);
            default:
                return CreateInMulti(command, CreateRequest.Read(op, ref reader), body);
        }
    }

    private CoordErrorCode CreateInMulti(in Command command, in CreateRequest request, JuteWriter body)
    {
        CoordErrorCode code = CreateMode.Resolve(request, inMulti: true, command.Options, out CreateMode mode);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        code = creation.CreateZnode(command, request, mode, out Znode? node);
        if (code == CoordErrorCode.Ok)
        {
            // The results of numbered writes are replicated state, so the form of an answer depends on the level.
            bool withStat = mode.AnswersWithStatInMulti
                || (request.Op == OpCode.Create2 && core.FeatureLevel >= FeatureLevels.MultiStat);
            MultiFormat.WriteHeader(body, withStat ? OpCode.Create2 : OpCode.Create);
            body.WriteBuffer(creation.Path);
            if (withStat)
            {
                body.WriteStat(node!.Value.ToStat());
            }
        }

        return code;
    }
}
