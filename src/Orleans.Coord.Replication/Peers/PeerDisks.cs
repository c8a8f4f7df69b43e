using System.Buffers.Binary;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>How full a member's disk is.</summary>
internal enum DiskState : byte
{
    /// <summary>It has more than its reserve.</summary>
    Roomy,

    /// <summary>It has room only for writes that free space.</summary>
    Low,

    /// <summary>It has no room for those either, until its next snapshot.</summary>
    Spent,
}

/// <summary>
/// Members tell each other while their disks are low. Otherwise the clients of a member with a large disk could fill
/// the disks of a majority. Then not even a delete could be committed. The same holds for their memory, so a member
/// whose tree is full reports its limit.
/// </summary>
internal sealed class PeerDisks(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status)
{
    private const int EveryMs = 500;
    private const int ValidMs = 5000;
    private const int StalledMs = 5000;
    private const int NeededMs = 3 * EveryMs;
    private const int StrandedMs = 15_000;
    private const int LongStrandedMs = 600_000;
    private const int SnapshotAgainMs = 60_000;

    private readonly Dictionary<ReplicaId, Report> _heard = [];
    private (DiskState State, bool IsTreeFull, long AtMs) _told;
    private long _lowUntilMs = long.MinValue;
    private DiskState _group;
    private long _groupTreeBytes = long.MaxValue;
    private long _roomyResultBytes;
    private long _spentBytes;
    private long _sessionBytes;
    private long _overheadBytes;
    private bool _hasServed;
    private long _nextRescueMs;
    private long _neededUntilMs = long.MinValue;
    private (LogIndex Commit, long SinceMs) _progress;

    // The end of the log at the start; null before the first turn has ended.
    private long? _replayEnd;

    // The leader's last snapshot that did not fit.
    private (LogIndex Index, long AgainMs, bool ForMemory) _tooLarge;

    // The newest entry with a part of a restore.
    private long _restorePart;

    // What entries have taken of the room for deletes.
    private long _lowBytes;

    // The size of the tree when the last snapshot did not fit; null if it fitted.
    private long? _unsavedTreeBytes;

    /// <summary>Whether this member's disk is so full that only writes that free space are accepted.</summary>
    public bool IsLow { get; set; }

    /// <summary>This member's disk.</summary>
    /// <remarks>Deletes take room in the log too. They must leave room for the snapshot that frees it.</remarks>
    public DiskState Own => !IsLow ? DiskState.Roomy
        : _lowBytes > options.LowDiskLogBytes ? DiskState.Spent : DiskState.Low;

    /// <summary>
    /// Whether the others go on writing, although this member has no room. It must then neither lead nor take entries.
    /// With a disk that is completely full, it could never vote or store a snapshot again.
    /// </summary>
    /// <remarks>After a start, the other followers seem to be away. Then only the leader can judge the group.</remarks>
    public bool IsOutgrown => Own == DiskState.Spent && clock.Now.MonotonicMs >= _neededUntilMs
        && (_group != DiskState.Spent || !(_hasServed || raft.Leads()));

    /// <summary>Whether entries have taken half of the room that this member's low disk has for deletes.</summary>
    public bool IsHalfSpent => _lowBytes > options.LowDiskLogBytes / 2;

    /// <summary>Bytes of log that sessions have taken to come and go since the room for deletes ran out.</summary>
    public long SessionBytes => Reach(DiskState.Spent) ? _sessionBytes : 0;

    /// <summary>The largest tree that this member and a majority of the voters have memory for, in bytes.</summary>
    public long MaxTreeBytes => Math.Min(tree.MaxBytes, _groupTreeBytes);

    /// <summary>Whether the tree is so large that only writes that free space are accepted.</summary>
    public bool IsTreeFull => tree.Machine.MemoryBytes > MaxTreeBytes;

    /// <summary>Whether only the last eighth of the tree is free, which keys of work leave to locks.</summary>
    public bool IsTreeFullForKeys => tree.Machine.MemoryBytes > MaxTreeBytes / 8 * 7;

    /// <summary>Whether no majority has room on its disks and in memory, so that all members refuse writes.</summary>
    public bool IsGroupFull => _group >= DiskState.Low || tree.Machine.MemoryBytes > _groupTreeBytes;

    // No snapshot can begin between the parts of a command or a restore, so the member needs the rest of them first.
    private bool NeedsLastPart =>
        tree.Machine.IsCollecting && _unsavedTreeBytes is null && _lowBytes <= 2 * options.LowDiskLogBytes;

    /// <summary>Whether this member's disk is at least so full, or every majority has a disk that is.</summary>
    public bool Reach(DiskState state) => Own >= state || _group >= state;

    /// <summary>Whether the log has room for a delete. An administrator has 50 % more.</summary>
    public bool HasRoomForDelete(bool isAdministrator) =>
        !Reach(DiskState.Spent) || (isAdministrator && _spentBytes <= options.LowDiskLogBytes / 2);

    /// <summary>The memory by which the grain directory may take the tree above its limit.</summary>
    public static long TreeReserveBytes(long maxTreeBytes, MemoryScale memory) =>
        Math.Max(maxTreeBytes / 16, Math.Min(16 << 20, memory.Bytes / 24));

    /// <summary>
    /// Whether the reserve has room for a write. Each level ends before the next one does, so the directory cannot
    /// keep a silo from starting, and neither can keep an administrator from deleting.
    /// </summary>
    /// <param name="level">What the write claims.</param>
    /// <param name="isAdministrator">
    /// Whether its session is an administrator's, as that of the membership is. A tree may be far above a limit that
    /// was lowered, and the silos must start all the same.
    /// </param>
    public bool HasReserve(ReserveLevel level, bool isAdministrator)
    {
        bool isDirectory = level == ReserveLevel.Directory;
        bool diskHasRoom = level switch
        {
            ReserveLevel.State => !Reach(DiskState.Low),
            ReserveLevel.Clearing => HasRoomForDelete(isAdministrator: false),
            _ => !Reach(DiskState.Spent) || _spentBytes <= options.LowDiskLogBytes / 8 * (isDirectory ? 1 : 3),
        };
        long excess = tree.Machine.MemoryBytes - MaxTreeBytes;
        return diskHasRoom && ((!isDirectory && isAdministrator)
            || excess <= TreeReserveBytes(MaxTreeBytes, options.Memory) * (isDirectory ? 1 : 2));
    }

    /// <summary>Whether sessions may keep more results. On a low disk, the next snapshot must still fit.</summary>
    public bool HasRoomForResult(bool isAdministrator) => !Reach(DiskState.Low)
        || tree.Machine.Sessions.ResultBytes - _roomyResultBytes
            <= options.LowDiskLogBytes / 2 * (isAdministrator ? 3 : 2);

    /// <summary>Whether this member has room for what a message brings. If not, the leader repeats it later.</summary>
    public bool HasRoomFor(Message message) => message switch
    {
        Append => !IsOutgrown || NeedsLastPart,
        InstallSnapshot piece => piece.Snapshot.Index != _tooLarge.Index || clock.Now.MonotonicMs >= _tooLarge.AgainMs
            || !(IsLow || _tooLarge.ForMemory),
        _ => true,
    };

    /// <summary>Whether another member still has room for entries, as far as this one knows.</summary>
    public bool TakesEntries(ReplicaId member) => !_heard.TryGetValue(member, out Report report)
        || report.State != DiskState.Spent || clock.Now.MonotonicMs >= report.UntilMs;

    /// <summary>
    /// Now and then, returns the members that have been outgrown for a while. Their own snapshots do not help them.
    /// </summary>
    public ReplicaId[] TakeStranded()
    {
        if (clock.Now.MonotonicMs >= _lowUntilMs || clock.Now.MonotonicMs < _nextRescueMs || _group == DiskState.Spent)
        {
            return [];
        }

        _nextRescueMs = clock.Now.MonotonicMs + StrandedMs;
        return [.. _heard.Keys.Where(IsStranded)];
    }

    /// <summary>The leader's snapshot did not fit on the disk, or into the memory.</summary>
    public void ReceivingFailed(LogIndex snapshot, bool lacksMemory) =>
        _tooLarge = (snapshot, clock.Now.MonotonicMs + SnapshotAgainMs, lacksMemory);

    /// <summary>An entry was applied.</summary>
    /// <param name="payloadBytes">Its size.</param>
    /// <param name="overheadBytes">See <see cref="ILogStore.OverheadBytes"/>. A lone entry fills a sector.</param>
    /// <param name="command">Its command.</param>
    public void Applied(int payloadBytes, long overheadBytes, in Command command)
    {
        long bytes = payloadBytes + overheadBytes - _overheadBytes;
        _overheadBytes = overheadBytes;
        _restorePart = command.Kind == CommandKind.RestorePart ? tree.Machine.LastApplied : _restorePart;
        // Sessions come and go even without room. They must not use up the administrator's share.
        bool isWrite = command is { Kind: CommandKind.Request, Op: not OpCode.CloseSession };
        (_spentBytes, _sessionBytes) = !Reach(DiskState.Spent) ? (0, 0)
            : isWrite ? (_spentBytes + bytes, _sessionBytes)
            : (_spentBytes, _sessionBytes + (_hasServed ? bytes : 0));
        (_lowBytes, _unsavedTreeBytes) = IsLow ? (_lowBytes + bytes, _unsavedTreeBytes) : (0, null);
    }

    /// <summary>A snapshot has replaced the log, so deletes get new room.</summary>
    public void SnapshotDone() => (_lowBytes, _unsavedTreeBytes) = (0, null);

    /// <summary>
    /// A snapshot did not fit. Deletes get new room once. After that, they get only as much as they have freed in the
    /// tree. Otherwise deletes that fail could fill the disk.
    /// </summary>
    public void SnapshotFailed()
    {
        long treeBytes = tree.Machine.MemoryBytes;
        long earned = _unsavedTreeBytes is { } before ? before - treeBytes : _lowBytes;
        _lowBytes -= Math.Clamp(earned, 0, _lowBytes);
        _spentBytes -= Math.Clamp(earned, 0, _spentBytes);
        // The replay of the log after a start must not use up that room.
        _unsavedTreeBytes = _hasServed || tree.Machine.LastApplied > _replayEnd ? treeBytes : null;
    }

    /// <summary>Judges the group, and reports a change. While any member is full, all keep reporting.</summary>
    public void EndTurn(PeerLinks links)
    {
        bool isTreeFull = tree.Machine.MemoryBytes > tree.MaxBytes;
        bool isAnyLow = Own != DiskState.Roomy || isTreeFull || clock.Now.MonotonicMs < _lowUntilMs;
        if (isAnyLow)
        {
            _heard[options.Id] =
                new Report(Own, isTreeFull ? tree.MaxBytes : long.MaxValue, long.MaxValue);
        }

        _group = !isAnyLow || !Blocks(DiskState.Low, long.MinValue, links) ? DiskState.Roomy
            : Blocks(DiskState.Spent, long.MinValue, links) ? DiskState.Spent : DiskState.Low;
        _groupTreeBytes = isAnyLow ? TreeBytesOfGroup(links) : long.MaxValue;
        // Results from the replay of the log do not count as growth.
        _roomyResultBytes = Reach(DiskState.Low) && _hasServed ? _roomyResultBytes : tree.Machine.Sessions.ResultBytes;
        _hasServed |= status.CanServe;
        _replayEnd ??= raft.Log.LastIndex.Value;
        bool isNews = Own != _told.State || isTreeFull != _told.IsTreeFull;
        if (!status.IsAlone && (isNews || (isAnyLow && clock.Now.MonotonicMs - _told.AtMs >= EveryMs)))
        {
            _told = (Own, isTreeFull, clock.Now.MonotonicMs);
            Envelope report = links.Begin(EnvelopeKind.Disk).Write([(byte)Own]);
            // A member takes a limit only from a roomy disk, and would drop a low disk's report with one.
            if (isTreeFull && Own == DiskState.Roomy)
            {
                report.WriteLong(tree.MaxBytes);
            }

            links.SendToOthers(raft.Configuration.Voters);
            links.SendToOthers(raft.Configuration.Learners);
            links.SendToOthers(raft.Configuration.Outgoing);
            if (status.Leader != ReplicaId.None && !raft.Configuration.Contains(status.Leader))
            {
                links.SendToOthers([status.Leader]);
            }

            CallIfStalled(links);
        }
    }

    /// <summary>See <see cref="EnvelopeKind.Needed"/>.</summary>
    public void TakeNeeded()
    {
        _tooLarge = clock.Now.MonotonicMs < _neededUntilMs ? _tooLarge : default;
        _neededUntilMs = clock.Now.MonotonicMs + NeededMs;
    }

    /// <summary>Another member reports.</summary>
    public void Take(ReplicaId from, ReadOnlySpan<byte> body)
    {
        bool hasLimit = body is [(byte)DiskState.Roomy, ..] && body.Length == 1 + sizeof(long);
        if (hasLimit || body is [(byte)DiskState.Low or (byte)DiskState.Spent])
        {
            _lowUntilMs = clock.Now.MonotonicMs + ValidMs;
            long limit = hasLimit ? Math.Max(0, BinaryPrimitives.ReadInt64BigEndian(body[1..])) : long.MaxValue;
            var state = (DiskState)body[0];
            bool isSame = _heard.TryGetValue(from, out Report before) && before.State == state;
            _heard[from] = isSame
                ? before with { TreeBytes = limit, UntilMs = _lowUntilMs }
                : new Report(
                    state, limit, _lowUntilMs, clock.Now.MonotonicMs, TreeSnapshot.EstimateBytes(tree.Machine));
        }
        else
        {
            _heard.Remove(from);
        }
    }

    // An outgrown member cannot know whether it is needed. It misses changes of the members, and sees only its links.
    private void CallIfStalled(PeerLinks links)
    {
        RaftLog log = raft.Log;
        if (!raft.Leads() || log.Commit != _progress.Commit || log.Commit == log.LastIndex)
        {
            _progress = (log.Commit, clock.Now.MonotonicMs);
        }

        if (raft.Leads() && (_group == DiskState.Spent || clock.Now.MonotonicMs - _progress.SinceMs >= StalledMs))
        {
            links.Begin(EnvelopeKind.Needed);
            links.SendToOthers(raft.Configuration.Voters);
            links.SendToOthers(raft.Configuration.Outgoing);
        }
    }

    // A rescue takes the log away from the member, which may need it to keep a quorum. So it waits for a smaller tree.
    // It does not wait for ever, because the tree may have shrunk before the first report came.
    private bool IsStranded(ReplicaId member) =>
        member != options.Id && _heard[member] is { State: DiskState.Spent } report
        && clock.Now.MonotonicMs < report.UntilMs && clock.Now.MonotonicMs - report.SinceMs
            >= (MaySnapshotFit(member, report) ? StrandedMs : LongStrandedMs);

    // The log of a restore is as large as a snapshot, and the member cannot shorten it half-way.
    private bool MaySnapshotFit(ReplicaId member, Report report) => raft.MatchOf(member).Value < _restorePart
        || TreeSnapshot.EstimateBytes(tree.Machine) < report.SnapshotBytes / 4 * 3;

    // The members compare limits, not states. So a delete makes room at once, before the others have applied it.
    private long TreeBytesOfGroup(PeerLinks links)
    {
        long least = long.MaxValue;
        foreach (Report report in _heard.Values)
        {
            bool isLower = report.TreeBytes < least && Blocks(DiskState.Low, report.TreeBytes, links);
            least = isLower ? report.TreeBytes : least;
        }

        return least;
    }

    // Whether every majority has a voter whose disk is so full, or which has no memory for a larger tree.
    private bool Blocks(DiskState state, long treeBytes, PeerLinks links) =>
        Blocks(raft.Configuration.Voters, state, treeBytes, links)
        || Blocks(raft.Configuration.Outgoing, state, treeBytes, links);

    // A voter that is away has no room to offer. But absence alone is not a full disk.
    private bool Blocks(ReadOnlySpan<ReplicaId> voters, DiskState state, long treeBytes, PeerLinks links)
    {
        (int full, int away) = (0, 0);
        foreach (ReplicaId voter in voters)
        {
            bool isFull = _heard.TryGetValue(voter, out Report heard) && clock.Now.MonotonicMs < heard.UntilMs
                && (heard.State >= state || heard.TreeBytes <= treeBytes);
            full += isFull ? 1 : 0;
            away += !isFull && voter != options.Id && links.FeatureLevelOf(voter) == 0 ? 1 : 0;
        }

        return full > 0 && 2 * (full + away) >= voters.Length;
    }

    // The last two say when the member first reported this state, and how large a snapshot was then.
    private readonly record struct Report(
        DiskState State, long TreeBytes, long UntilMs, long SinceMs = 0, long SnapshotBytes = 0);
}
