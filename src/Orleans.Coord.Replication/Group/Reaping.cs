using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// The leader's search for empty containers and for znodes whose time to live is over. A round through all of them
/// begins at fixed times, and sooner if the tree grows fast or is full.
/// </summary>
internal sealed class Reaping(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, WriteBuffers buffers, PeerDisks disks,
    GroupPace pace, Proposals proposals)
{
    private const int ReapedPerTick = 1024;

    // A round begins when the tree has taken this part of the memory that was free at the last one.
    private const int PartOfFreeMemory = 8;
    private const int LeastGrowthBytes = 64 << 10;

    // The leader may not know that this member's tree is full, so writes cannot wait for it without a limit.
    private const int LongestWaitMs = 2000;

    private readonly List<byte[]> _reapable = [];
    private int _proposed;
    private long _proposedUpTo;
    private bool _isInRound;
    private long _nextRoundMs = clock.Now.MonotonicMs + options.ContainerCheckMs;
    private long _leastBytes = long.MaxValue;
    private long? _fullSinceMs;

    /// <summary>Whether it has something to do in the next tick.</summary>
    public bool IsBehind => raft.Leads() && HasRoom && (_proposed < _reapable.Count || _isInRound || IsShortOfMemory);

    private bool HasRoom => disks.HasRoomForDelete(isAdministrator: false);

    private bool IsShortOfMemory => (disks.IsTreeFull && tree.Machine.HasEmptyContainers)
        || tree.Machine.MemoryBytes - _leastBytes
            > Math.Max(LeastGrowthBytes, (disks.MaxTreeBytes - _leastBytes) / PartOfFreeMemory);

    /// <summary>Whether the tree is full, but will soon have room again. Writes then wait for it.</summary>
    public bool IsMakingRoom()
    {
        NoteMemory();
        return clock.Now.MonotonicMs - _fullSinceMs < LongestWaitMs && !disks.Reach(DiskState.Low)
            && tree.Machine.HasEmptyContainers;
    }

    /// <summary>Every member calls this in each tick.</summary>
    public void NoteMemory()
    {
        _leastBytes = Math.Min(_leastBytes, tree.Machine.MemoryBytes);
        _fullSinceMs = disks.IsTreeFull ? _fullSinceMs ?? clock.Now.MonotonicMs : null;
    }

    /// <summary>This member now leads. What it found in an earlier term is out of date.</summary>
    public void BeginLeading()
    {
        _reapable.Clear();
        (_proposed, _proposedUpTo) = (0, 0);
    }

    /// <summary>Looks for some if it is time to, and proposes to delete them.</summary>
    public void ProposeReaping()
    {
        // Before the last deletes are applied, a search could find their znodes again.
        if (_proposed == _reapable.Count && tree.Machine.LastApplied >= _proposedUpTo
            && (_isInRound || clock.Now.MonotonicMs >= _nextRoundMs || IsShortOfMemory))
        {
            Collect();
        }

        // An overloaded group sweeps slowly, unless clients would then fill the tree.
        bool isSlow = pace.IsOverloaded && tree.Machine.MemoryBytes < disks.MaxTreeBytes / 2;
        for (int left = isSlow ? 1 : ReapedPerTick;
            left > 0 && _proposed < _reapable.Count && HasRoom && TryPropose(_reapable[_proposed]);
            left--)
        {
            (_proposed, _proposedUpTo) = (_proposed + 1, raft.Log.LastIndex.Value);
        }
    }

    private void Collect()
    {
        _reapable.Clear();
        _proposed = 0;
        _isInRound = tree.Machine.CollectReapable(clock.StampMs, ReapedPerTick, _reapable)
            || _reapable.Count == ReapedPerTick;
        _nextRoundMs = clock.Now.MonotonicMs + options.ContainerCheckMs;
        _leastBytes = tree.Machine.MemoryBytes;
    }

    // Returns false if the log has no room now.
    private bool TryPropose(byte[] path)
    {
        buffers.Body.Clear();
        buffers.Command.Clear();
        return !tree.Machine.TryWriteReaping(path, clock.StampMs, buffers.Body, buffers.Command)
            || proposals.TrySubmit(buffers.Command.Written);
    }
}
