namespace Orleans.Coord.Tree;

/// <summary>
/// Replaces the tree with a snapshot while the group serves. The snapshot's bytes come through the log in parts, and
/// every replica collects them. With the last part, all replicas change over at the same entry, or none does.
/// </summary>
internal sealed class RestoreParts(TreeCore core)
{
    private readonly List<byte[]> _parts = [];
    private long _restoreId;

    /// <summary>Whether the last part is still to come.</summary>
    public bool IsCollecting => _parts.Count > 0;

    /// <summary>The state that replaces this one after the entry just applied; null except after a restore.</summary>
    public CoordStateMachine? Successor { get; private set; }

    /// <summary>An entry brings the next part.</summary>
    public CoordErrorCode Take(in Command command)
    {
        if (core.FeatureLevel < FeatureLevels.Restore)
        {
            return CoordErrorCode.Unimplemented;
        }

        bool isNext = command.SessionId == _restoreId && command.Part == _parts.Count + 1;
        if (command.Part == 1)
        {
            ForgetParts();
            isNext = true;
        }

        if (!isNext || command.Body.Length == 0)
        {
            // Number 0 abandons it. Any other number means that an earlier part was lost.
            ForgetParts();
            return CoordErrorCode.BadArguments;
        }

        _restoreId = command.SessionId;
        _parts.Add(command.Body.ToArray());
        return command.Part == command.Parts ? ChangeOver() : CoordErrorCode.Ok;
    }

    /// <summary>See <see cref="CoordStateMachine.MayTakeOver"/>.</summary>
    public bool MayTakeOver(long lastApplied, byte level) =>
        lastApplied <= core.LastApplied && level <= core.FeatureLevel;

    private CoordErrorCode ChangeOver()
    {
        try
        {
            CoordStateMachine restored = CoordStateMachine.Restore(SnapshotParts.Join(_parts));
            if (!MayTakeOver(restored.LastApplied, restored.FeatureLevel))
            {
                return CoordErrorCode.BadArguments;
            }

            if (restored.Tree.Find(Reconfiguration.ConfigPath) is not { Kind: ZnodeKind.Persistent })
            {
                // The next snapshot would lose the members.
                return CoordErrorCode.DataInconsistency;
            }

            Successor = restored.At(core.LastApplied, core.LastTime, core.Ensemble, core.FeatureLevel);
            return CoordErrorCode.Ok;
        }
        catch (SnapshotFormatException)
        {
            return CoordErrorCode.DataInconsistency;
        }
        catch (FeatureLevelException)
        {
            // Replicas of a newer version could read it. They refuse it because of the agreed level.
            return CoordErrorCode.BadArguments;
        }
        finally
        {
            ForgetParts();
        }
    }

    private void ForgetParts()
    {
        _parts.Clear();
        _restoreId = 0;
    }
}
