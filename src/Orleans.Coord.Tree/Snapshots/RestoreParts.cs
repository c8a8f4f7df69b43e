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

            // That level and namespaces came in the same release.
            if (core.FeatureLevel >= FeatureLevels.MultiStat)
            {
                Keep(restored.Tree, "/zookeeper/config/grid"u8);
                Keep(restored.Tree, "/zookeeper/config/grid-status"u8);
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

    // The catalog of namespaces describes groups that go on running, as the list of members does. An older one would
    // stop the namespaces that it lacks, and name members that are gone.
    private void Keep(ZnodeTree restored, ReadOnlySpan<byte> path)
    {
        if (core.Tree.Find(path) is not { Kind: ZnodeKind.Persistent } now)
        {
            return;
        }

        AclList acl = restored.Acls.Intern(now.Acl.Encoded);
        Stat stat = now.ToStat();
        Znode kept = restored.Find(path) ?? restored.Create(
            restored.Find(Reconfiguration.ConfigPath)!.Value, now.Name, null, acl, ZnodeKind.Persistent, 0,
            new Change(core.LastApplied, core.LastTime));
        restored.SetAcl(kept, acl, stat.Aversion);
        restored.ImportData(kept, now.Data.ToArray(), stat.Version, new Change(stat.Mzxid, stat.Mtime));
    }

    private void ForgetParts()
    {
        _parts.Clear();
        _restoreId = 0;
    }
}
