namespace Orleans.Coord.Tree;

/// <summary>
/// What all parts of the state machine share: znodes, sessions and watches, and the entry that is being applied.
/// Whatever only one part needs belongs to that part.
/// </summary>
internal sealed class TreeCore(ZnodeTree tree, SessionTable sessions, long lastApplied)
{
    public ZnodeTree Tree { get; } = tree;

    public SessionTable Sessions { get; } = sessions;

    public WatchTable Watches { get; } = new();

    public ReadRules ReadRules { get; set; } = new();

    /// <summary>The newest changes, for clients that were away.</summary>
    public ChangeHistory History { get; set; } = new(lastApplied, ChangeLimits.Default);

    /// <summary>What the entry may still do.</summary>
    public EntryBudget Budget { get; } = new();

    /// <summary>What the entry has changed, for watches and history.</summary>
    public TriggerQueue Triggers { get; } = new();

    /// <summary>The members as <c>/zookeeper/config</c> has them. <see cref="Reconfiguration"/> decides them.</summary>
    public EnsembleConfig Ensemble { get; set; } = EnsembleConfig.None;

    /// <summary>The index of the newest entry, which is its zxid.</summary>
    public long LastApplied { get; set; } = lastApplied;

    /// <summary>The time of the newest entry, milliseconds since 1970.</summary>
    public long LastTime { get; set; }

    /// <summary>What the group has agreed to do, see <see cref="FeatureLevels"/>.</summary>
    public byte FeatureLevel { get; set; }

    public bool HasExtensions => FeatureLevel >= FeatureLevels.Extensions;

    /// <summary>See <see cref="CoordStateMachine.ExtraWork"/>.</summary>
    public long ExtraWork { get; set; }

    /// <summary>How a znode notes that the entry has changed it.</summary>
    public Change Now => new(LastApplied, LastTime);

    /// <summary>
    /// Finds the znode that a write names. These checks come first, in ZooKeeper's order.
    /// </summary>
    /// <param name="path">Its path, as the request has it.</param>
    /// <param name="malformed">Whether the request could not be read.</param>
    /// <param name="wanted">The right that the caller needs there.</param>
    /// <param name="identities">Who the caller is.</param>
    /// <param name="node">The znode; only if the result is <see cref="CoordErrorCode.Ok"/>.</param>
    public CoordErrorCode Find(
        ReadOnlySpan<byte> path, bool malformed, Permissions wanted, ReadOnlySpan<byte> identities, out Znode node)
    {
        node = default;
        if (malformed)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (!ZnodePath.IsValid(path))
        {
            return CoordErrorCode.BadArguments;
        }

        if (Tree.Find(path) is not { } found)
        {
            return CoordErrorCode.NoNode;
        }

        node = found;
        return Judge(found.Acl, wanted, identities);
    }

    /// <summary>Whether the list gives the caller one of the rights. Each list is judged once in an entry.</summary>
    public CoordErrorCode Judge(AclList acl, Permissions wanted, ReadOnlySpan<byte> identities)
    {
        if (acl.IsOpen)
        {
            return CoordErrorCode.Ok;
        }

        if (acl.JudgedAt != LastApplied)
        {
            if (!Budget.TryJudge(AclRules.CostOf(acl, identities)))
            {
                return CoordErrorCode.BadArguments;
            }

            acl.Judged = AclRules.RightsOf(acl, identities);
            acl.JudgedAt = LastApplied;
        }

        return (acl.Judged & wanted) != 0 ? CoordErrorCode.Ok : CoordErrorCode.NoAuth;
    }

    /// <summary>A znode has changed. Its watchers are told once the entry is applied.</summary>
    public void Trigger(WatchEventType type, Znode node)
    {
        // The history names the child. That implies that its parent's list has changed.
        if (Watches.Count > 0 || type != WatchEventType.NodeChildrenChanged)
        {
            Triggers.Add(type, node, node.Acl);
        }
    }

    /// <summary>Whether a test has planted this bug.</summary>
    public bool Has(TreeFaults fault) => (Sessions.Faults & fault) != 0;
}
