using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Replaces the tree with a snapshot (ZooKeeper's admin command <c>restore</c>), on all members at one entry.
/// </summary>
internal sealed class RestoreDuty(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    WriteBuffers buffers, ApplyResult lastResult, Administrators admins, PeerDisks disks, Proposals proposals,
    ClientTable table, LocalSessions local, SessionLeases leases, Heartbeats heartbeats,
    Authenticator authenticator)
{
    // A caller offers the parts one after the other. If it stops in the middle, it has died.
    private const int StaleRestoreMs = 10_000;

    private long _heardMs;

    // The newest part's entry, and an upper bound for the bytes of parts that wait for this member's disk.
    private (LogIndex Last, long Bytes) _unsynced;

    /// <summary>The last restore that was decided, and its outcome; null if there was none since the start.</summary>
    public (long Id, CoordErrorCode Code)? Last { get; private set; }

    /// <summary>Whether a caller may take and restore snapshots; see <see cref="Replica.RightToRestore"/>.</summary>
    public CoordErrorCode RightOf(string address, string scheme, string credentials) =>
        authenticator.Identify(address, scheme, credentials) is not { } who ? CoordErrorCode.AuthFailed
        : admins.Include(who) ? CoordErrorCode.Ok
        : CoordErrorCode.NoAuth;

    /// <summary>The identities of a caller without a session; null if it does not prove them.</summary>
    public CallerIdentities? Identify(string address, string scheme, string credentials) =>
        authenticator.Identify(address, scheme, credentials);

    /// <summary>
    /// Offers a part of a snapshot to the log. Once all parts are committed in order, <see cref="Last"/> tells whether
    /// the snapshot is now the tree. If so, all sessions have ended. If leadership is lost, the restore may end
    /// half-way.
    /// </summary>
    /// <param name="id">A number that no other restore has.</param>
    /// <param name="part">The part's number, from 1.</param>
    /// <param name="parts">The number of parts.</param>
    /// <param name="bytes">One of <see cref="SnapshotParts.Cut"/>.</param>
    public PartVerdict OfferPart(long id, int part, int parts, ReadOnlySpan<byte> bytes)
    {
        if (!raft.Leads() || !status.CanServe)
        {
            return PartVerdict.NotLeader;
        }

        // The caller lives, even if slow disks hold its parts up.
        _heardMs = clock.Now.MonotonicMs;
        buffers.Command.Clear();
        CommandCodec.WriteRestorePart(buffers.Command, clock.StampMs, id, part, parts, bytes);
        // A small snapshot may be what frees a low disk. Its parts share the room that deletes have.
        bool isSmall = (long)parts * bytes.Length <= options.LowDiskLogBytes / 2;
        bool hasRoom = !disks.Reach(isSmall ? DiskState.Spent : DiskState.Low);
        // A leader hands over if too much waits for its disk. That would end the restore.
        long waiting = raft.Log.Stable >= _unsynced.Last ? 0 : _unsynced.Bytes;
        bool mustWait = part > 0 && waiting > options.Raft.MaxUnsyncedBytes / 4;
        if (!hasRoom || mustWait || !proposals.TrySubmit(buffers.Command.Written))
        {
            return PartVerdict.NoRoom;
        }

        _unsynced = (raft.Log.LastIndex, waiting + bytes.Length);
        return PartVerdict.Taken;
    }

    /// <summary>This member leads from now on.</summary>
    public void BeginLeading() => (_heardMs, _unsynced) = (clock.Now.MonotonicMs, default);

    /// <summary>An entry that carries a part was applied.</summary>
    public void AfterPart(in Command command, bool isDone)
    {
        _heardMs = clock.Now.MonotonicMs;
        // The entry that ends a stale restore has no id. It may come after the last part.
        if (isDone || (lastResult.Code != CoordErrorCode.Ok && command.SessionId != 0))
        {
            Last = (command.SessionId, lastResult.Code);
        }

        if (isDone)
        {
            // Older sessions would rely on state that is gone.
            leases.Clear();
            local.EndAll();
            heartbeats.ForgetSessions();
            table.CloseAll("a snapshot was restored, which ends all sessions");
        }
    }

    /// <summary>
    /// Ends a restore that nobody continues. No snapshot is taken while parts are collected, so they must not stay for
    /// ever.
    /// </summary>
    public void ProposeEndIfStale()
    {
        if (tree.Machine.IsRestoring && clock.Now.MonotonicMs - _heardMs > StaleRestoreMs)
        {
            _heardMs = clock.Now.MonotonicMs;
            buffers.Command.Clear();
            CommandCodec.WriteRestorePart(buffers.Command, clock.StampMs, 0, part: 0, parts: 0, default);
            proposals.TrySubmit(buffers.Command.Written);
        }
    }
}
