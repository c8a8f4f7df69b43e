using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>The leader's search for empty containers and for znodes whose time to live is over.</summary>
internal sealed class Reaping(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, WriteBuffers buffers, PeerDisks disks,
    GroupPace pace, Proposals proposals)
{
    private const int ReapedPerCheck = 1024;

    // If there are more, the next check comes soon. Otherwise clients could create them faster than they are deleted.
    private const int MoreAfterMs = 250;

    private readonly List<byte[]> _reapable = [];
    private int _proposed;
    private long _nextReapMs = clock.Now.MonotonicMs + options.ContainerCheckMs;

    /// <summary>Whether some wait for the next tick.</summary>
    public bool IsBehind => raft.Leads() && _proposed < _reapable.Count && HasRoom;

    private bool HasRoom => disks.HasRoomForDelete(isAdministrator: false);

    /// <summary>This member now leads. What it found in an earlier term is out of date.</summary>
    public void BeginLeading()
    {
        _reapable.Clear();
        _proposed = 0;
    }

    /// <summary>Looks for some if it is time to, and proposes to delete them.</summary>
    public void ProposeReaping()
    {
        if (_proposed == _reapable.Count && clock.Now.MonotonicMs >= _nextReapMs)
        {
            Collect();
        }

        // The rest waits for a later tick. It may be out of date by then, but each entry checks its znode again.
        for (int left = pace.IsOverloaded ? 1 : ReapedPerCheck;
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
        bool hasMore = tree.Machine.CollectReapable(clock.StampMs, ReapedPerCheck, _reapable)
            || _reapable.Count == ReapedPerCheck;
        _nextReapMs = clock.Now.MonotonicMs
            + (hasMore ? Math.Min(options.ContainerCheckMs, MoreAfterMs) : options.ContainerCheckMs);
    }

    private bool TryPropose(byte[] path)
    {
        buffers.Body.Clear();
        buffers.Body.WriteBuffer(path);
        buffers.Command.Clear();
        CommandCodec.WriteRequest(
            buffers.Command, CommandOptions.None, clock.StampMs, 0, 0, 0, OpCode.DeleteContainer, default,
            buffers.Body.Written);
        return proposals.TrySubmit(buffers.Command.Written);
    }
}
