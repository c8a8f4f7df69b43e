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
    private int _proposed;
    private long _nextReapMs = core.Now.MonotonicMs + core.Options.ContainerCheckMs;

    /// <summary>Whether some wait for the next tick.</summary>
    public bool IsBehind => core.Leads && _proposed < _reapable.Count && HasRoom;

    private bool HasRoom => core.Disks.HasRoomForDelete(isAdministrator: false);

    /// <summary>This member now leads. What it found in an earlier term is out of date.</summary>
    public void BeginLeading()
    {
        _reapable.Clear();
        _proposed = 0;
    }

    /// <summary>Looks for some if it is time to, and proposes to delete them.</summary>
    public void ProposeReaping()
    {
        if (_proposed == _reapable.Count && core.Now.MonotonicMs >= _nextReapMs)
        {
            Collect();
        }

        // The rest waits for a later tick. It may be out of date by then, but each entry checks its znode again.
        for (int left = core.Pace.IsOverloaded ? 1 : ReapedPerCheck;
            left > 0 && _proposed < _reapable.Count && HasRoom && TryPropose(_reapable[_proposed]);
            left--)
        {
            _proposed++;
        }
    }

    private void Collect()
    {
        _reapable.Clear();
        _proposed = 0;
        bool hasMore = core.Machine.CollectReapable(core.StampMs, ReapedPerCheck, _reapable)
            || _reapable.Count == ReapedPerCheck;
        _nextReapMs = core.Now.MonotonicMs
            + (hasMore ? Math.Min(core.Options.ContainerCheckMs, MoreAfterMs) : core.Options.ContainerCheckMs);
    }

    private bool TryPropose(byte[] path)
    {
        core.Body.Clear();
        core.Body.WriteBuffer(path);
        core.Command.Clear();
        CommandCodec.WriteRequest(
            core.Command, CommandOptions.None, core.StampMs, 0, 0, 0, OpCode.DeleteContainer, default,
            core.Body.Written);
        return proposals.TrySubmit(core.Command.Written);
    }
}
