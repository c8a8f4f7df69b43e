using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>The leader's search for empty containers and for znodes whose time to live is over.</summary>
internal sealed class Reaping(ReplicaCore core, Proposals proposals)
{
    private const int ReapedPerCheck = 1024;

    // If there are more, the next check comes soon. Otherwise clients could create them faster than they are deleted.
    private const int MoreAfterMs = 250;

    private readonly List<byte[]> _reapable = [];
    private long _nextReapMs = core.Now.MonotonicMs + core.Options.ContainerCheckMs;

    /// <summary>Looks for some if it is time to, and proposes to delete them.</summary>
    public void ProposeReaping()
    {
        if (core.Now.MonotonicMs < _nextReapMs)
        {
            return;
        }

        _reapable.Clear();
        bool hasMore = core.Machine.CollectReapable(core.StampMs, ReapedPerCheck, _reapable)
            || _reapable.Count == ReapedPerCheck;
        _nextReapMs = core.Now.MonotonicMs
            + (hasMore ? Math.Min(core.Options.ContainerCheckMs, MoreAfterMs) : core.Options.ContainerCheckMs);
        foreach (byte[] path in _reapable)
        {
            core.Body.Clear();
            core.Body.WriteBuffer(path);
            core.Command.Clear();
            CommandCodec.WriteRequest(
                core.Command, CommandOptions.None, core.StampMs, 0, 0, 0, OpCode.DeleteContainer, default,
                core.Body.Written);
            if (!proposals.TrySubmit(core.Command.Written))
            {
                return;
            }
        }
    }
}
