using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Runs reconfig, which sets the members that the group is to have. Every replica records the same list. The leader
/// then changes the consensus group until it matches the list.
/// </summary>
internal sealed class Reconfiguration(TreeCore core)
{
    public static ReadOnlySpan<byte> ConfigPath => "/zookeeper/config"u8;

    /// <summary>
    /// Uses ZooKeeper's order of checks (PrepRequestProcessor). Facts that only the leader knows come with the command.
    /// An internal request, without a session, writes the first configuration or changes the one that it names.
    /// </summary>
    public CoordErrorCode Run(in Command command, JuteWriter body)
    {
        if (!ReconfigRequest.TryRead(command.Body, out ReconfigRequest request))
        {
            return CoordErrorCode.MarshallingError;
        }

        bool isInternal = command.SessionId == 0;
        CoordErrorCode code = MayReconfigure(isInternal, command.Options, request.ExpectedVersion);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        // Any client can cause this work, because the rights are checked later, as in ZooKeeper.
        core.Budget.Visits += ReconfigRequest.PairsOf(command.Body) / 2;
        if (!core.Ensemble.TryChange(request, core.LastApplied, core.FeatureLevel, out EnsembleConfig? next))
        {
            return CoordErrorCode.BadArguments;
        }

        if (!isInternal && command.Options.HasFlag(CommandOptions.NewConfigLacksQuorum))
        {
            return CoordErrorCode.NewConfigNoQuorum;
        }

        if (core.Tree.Find(ConfigPath) is not { } node)
        {
            // Every tree has this znode, unless its snapshot was made by hand.
            return CoordErrorCode.NoNode;
        }

        code = isInternal ? CoordErrorCode.Ok : core.Judge(node.Acl, Permissions.Write, command.Identities);
        if (code != CoordErrorCode.Ok)
        {
            return code;
        }

        if (!next.CanFollow(core.Ensemble))
        {
            return CoordErrorCode.BadArguments;
        }

        core.Ensemble = next;
        core.Tree.SetConfig(node, next.ToText(), core.Now);
        core.Trigger(WatchEventType.NodeDataChanged, node);
        body.WriteBuffer(node.Data.Bytes);
        body.WriteStat(node.ToStat());
        return CoordErrorCode.Ok;
    }

    private CoordErrorCode MayReconfigure(bool isInternal, CommandOptions options, long expectedVersion) =>
        !options.HasFlag(CommandOptions.ReconfigAllowed) ? CoordErrorCode.ReconfigDisabled
        : isInternal ? core.Ensemble.IsEmpty || (core.HasExtensions && expectedVersion == core.Ensemble.Version)
            ? CoordErrorCode.Ok : CoordErrorCode.BadVersion
        : core.Ensemble.IsEmpty ? CoordErrorCode.Unimplemented
        : options.HasFlag(CommandOptions.ReconfigUnderWay) ? CoordErrorCode.ReconfigInProgress
        : expectedVersion != -1 && expectedVersion != core.Ensemble.Version ? CoordErrorCode.BadVersion
        : CoordErrorCode.Ok;
}
