namespace Orleans.Coord.Tree;

/// <summary>Begins and ends sessions.</summary>
internal sealed class SessionLives(TreeCore core, ZnodeWrites writes, Quotas quotas)
{
    public CoordErrorCode Create(in Command command, ApplyResult result)
    {
        CoordErrorCode code =
            core.Sessions.Create(command.SessionId, command.PasswordHash, command.TimeoutMs, out Session? session);
        Describe(session, code, result);
        return code;
    }

    public CoordErrorCode Attach(in Command command, ApplyResult result)
    {
        CoordErrorCode code =
            core.Sessions.Attach(command.SessionId, command.PasswordHash, command.TimeoutMs, out Session? session);
        Describe(session, code, result);
        return code;
    }

    /// <summary>
    /// Ends a session. Has no effect if the session was attached again after the leader gave it up. If one entry cannot
    /// delete all ephemerals, the leader repeats the command with the session's new generation.
    /// </summary>
    public CoordErrorCode Expire(in Command command, ApplyResult result)
    {
        if (!core.Sessions.TryGetAny(command.SessionId, out Session? session))
        {
            return CoordErrorCode.SessionExpired;
        }

        if (session.Generation != command.Generation && !(Plants.Built && core.Has(TreeFaults.ExpireMoved)))
        {
            return CoordErrorCode.SessionMoved;
        }

        End(session, command, result);
        return CoordErrorCode.Ok;
    }

    public CoordErrorCode Close(in Command command, ApplyResult result)
    {
        if (!core.Sessions.TryGet(command.SessionId, out Session? session))
        {
            return CoordErrorCode.BadArguments;
        }

        End(session, command, result);
        return CoordErrorCode.Ok;
    }

    /// <summary>
    /// Deletes the session's ephemerals and the session. If there are too many for one entry, it deletes as many as it
    /// may. The session has then ended for its client, and is removed with the last of them.
    /// </summary>
    private void End(Session session, in Command command, ApplyResult result)
    {
        OwnedByAge owned = session.Owned ??= new OwnedByAge(core.Tree, session.Id);
        int keep = Plants.Built && core.Has(TreeFaults.KeepEphemeral) ? 1 : 0;
        EntryBudget budget = core.Budget;
        bool fits = true;
        while (fits && core.Tree.EphemeralsOf(session.Id)?.Count > keep)
        {
            Znode node = owned.Oldest!.Value;
            int weight = budget.WeightOf(node);
            // At least one is deleted, however large it is, so that the session does end. A very large one is deleted
            // alone.
            fits = budget.Znodes + weight <= budget.Limits.EndZnodes
                && budget.TryChange(weight, node.PathLength + node.Data.Length);
            if (!fits && budget.Znodes > 0)
            {
                break;
            }

            Invariant.Check(node.ChildCount == 0);
            writes.DeleteUncounted(node);
            quotas.Leave(node, node.Data.Length);
        }

        // Nothing is refused here. What does not fit is deleted by the next entry.
        budget.Refusal = null;
        quotas.EndRun();
        result.SessionId = session.Id;
        if (core.Tree.EphemeralsOf(session.Id)?.Count > keep)
        {
            result.IsEndUnfinished = true;
            if (!session.IsEnding)
            {
                core.Sessions.BeginEnd(session);
            }

            return;
        }

        core.Sessions.Remove(session);
    }

    /// <summary>Removes the watches of a session that the entry has ended.</summary>
    public void EndWatches(ApplyResult result)
    {
        if (result.SessionId != 0 && !core.Sessions.TryGet(result.SessionId, out _))
        {
            core.Watches.Forget(result.SessionId);
        }
    }

    private static void Describe(Session? session, CoordErrorCode code, ApplyResult result)
    {
        if (code == CoordErrorCode.Ok && session is not null)
        {
            result.SessionId = session.Id;
            result.Generation = session.Generation;
            result.TimeoutMs = session.TimeoutMs;
        }
    }
}
