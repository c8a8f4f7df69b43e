namespace Orleans.Coord.Consensus;

/// <summary>
/// A leader's term: it commits what a quorum has stored (Raft paper, section 5.3 and 5.4), and keeps the others from
/// electing another leader. Methods that can end the term return whether it continues. <see cref="Elections"/> ends it.
/// </summary>
internal sealed class Leadership(
    RaftCore core, Outbox outbox, LeaderLog leaderLog, LeaderTransfer transfer, Replicator replicator,
    LinearizableReads reads, SnapshotSender snapshots)
{
    // The commit index at each tick of the last election timeout.
    private readonly Queue<(long Tick, LogIndex Commit)> _commits = new();
    private LogIndex _termStart;
    private LogIndex _caughtUpFrom;
    private long _ticks;
    private int _sinceHeartbeat;
    private int _sinceCount;

    /// <summary>Ticks until <see cref="Tick"/> has something to do.</summary>
    public int TicksUntilDue => Math.Max(
        1, Math.Min(core.HeartbeatTicks - _sinceHeartbeat, core.Options.ElectionTicks - _sinceCount));

    /// <summary>This member has won an election.</summary>
    public void Begin()
    {
        Invariant.Check(core.Leads);
        _sinceCount = 0;
        transfer.Cancel();
        _termStart = core.Log.LastIndex.Next;
        _caughtUpFrom = _termStart;
        _commits.Clear();
        core.Tracker.Restart(core.Configuration, _termStart);
        core.Tracker.SetMatch(core.Id, core.Log.Stable);
        leaderLog.BeginTerm();
        BroadcastHeartbeat();
    }

    /// <summary>This member no longer leads.</summary>
    public void End()
    {
        Invariant.Check(core.Leads);
        transfer.Cancel();
        snapshots.Clear();
        reads.EndTerm();
    }

    /// <summary>
    /// Time has passed. Returns whether this member may continue: it steps down if no quorum has answered for a long
    /// time (check-quorum: Ongaro's thesis, section 6.2).
    /// </summary>
    public bool Tick(int ticks)
    {
        _sinceCount += ticks;
        _sinceHeartbeat += ticks;
        snapshots.Tick(ticks);
        AgeCommits(ticks);
        if (_sinceCount >= core.Options.ElectionTicks)
        {
            _sinceCount = 0;
            transfer.Cancel();
            if (!core.Tracker.TakeQuorumActive())
            {
                return false;
            }
        }

        if (_sinceHeartbeat >= core.HeartbeatTicks)
        {
            BroadcastHeartbeat();
        }

        return true;
    }

    /// <summary>
    /// The turn ends. Sends the heartbeats that waiting reads need, and the entries that followers lack.
    /// </summary>
    public void EndTurn()
    {
        if (reads.TakeRoundToSend())
        {
            BroadcastHeartbeat();
            reads.AnswerConfirmed();
        }

        replicator.Replicate();
    }

    /// <inheritdoc cref="RaftNode.Beat"/>
    public void Beat()
    {
        if (_sinceHeartbeat > 0)
        {
            BroadcastHeartbeat();
        }
    }

    /// <summary>See <see cref="RaftNode.TransferLeadership"/>.</summary>
    public bool TransferTo(ReplicaId target)
    {
        if (!core.Leads || target == core.Id || !core.Configuration.IsVoter(target))
        {
            return false;
        }

        // Repeated requests must not put off the end of a transfer, or the check of the quorum.
        _sinceCount = transfer.Target == ReplicaId.None ? 0 : _sinceCount;
        transfer.Start(target);
        return true;
    }

    /// <summary>See <see cref="RaftNode.IsCaughtUp"/>.</summary>
    public bool IsCaughtUp(ReplicaId id) => id == core.Id
        ? core.Leads
        : core.PeerOf(id) is { IsActive: true, FollowsLog: true } peer && peer.Match >= _caughtUpFrom;

    /// <summary>A follower has stored entries, or refused them. Returns whether this member may continue.</summary>
    public bool Handle(AppendResponse response)
    {
        Progress? peer = core.PeerOf(response.From);
        if (peer is null)
        {
            return true;
        }

        peer.RecentActive = true;
        if (!response.Success)
        {
            replicator.Refused(peer, response);
            return true;
        }

        replicator.Acknowledged(peer, response.Index);
        if (!AdvanceCommit())
        {
            return false;
        }

        transfer.HandOverIfReady();
        return true;
    }

    /// <summary>A follower has answered a heartbeat.</summary>
    public void Handle(HeartbeatResponse response)
    {
        Progress? peer = core.PeerOf(response.From);
        if (peer is null)
        {
            return;
        }

        peer.RecentActive = true;
        reads.Confirmed(peer.Id, response.ReadRound);
        replicator.Heard(peer);
        transfer.HandOverIfReady();
    }

    /// <summary>This member has stored entries of its own. Returns whether it may continue.</summary>
    public bool Stored()
    {
        core.Tracker.SetMatch(core.Id, core.Log.Stable);
        return AdvanceCommit();
    }

    private void BroadcastHeartbeat()
    {
        _sinceHeartbeat = 0;
        foreach (Progress peer in core.Tracker.Peers)
        {
            LogIndex commit = Plants.Built && core.Has(RaftFaults.CommitUnmatched)
                ? core.Log.Commit
                : LogIndex.Min(core.Log.Commit, peer.Match);
            outbox.Send(new Heartbeat(core.Id, peer.Id, core.Term, commit, reads.Round));
        }
    }

    /// <summary>Only entries of the leader's own term are committed by counting copies (section 5.4.2).</summary>
    private bool AdvanceCommit()
    {
        Invariant.Check(core.Leads);
        RaftLog log = core.Log;
        LogIndex agreed = AgreedIndex();
        if (agreed <= log.Commit || !(agreed >= _termStart || (Plants.Built && core.Has(RaftFaults.CommitOldTerm))))
        {
            return true;
        }

        leaderLog.Commit(LogIndex.Max(log.Commit.Next, _termStart), agreed);
        log.CommitTo(agreed);
        reads.Committed();
        return AfterCommit();
    }

    /// <summary>
    /// Leaves a joint configuration once it is committed. A leader steps down once a configuration without its vote is
    /// committed (section 6). Before that, it tells the others the last commit index.
    /// </summary>
    private bool AfterCommit()
    {
        if (core.Configurations.CurrentIndex > core.Log.Commit || !core.HasCommittedInTerm)
        {
            return true;
        }

        if (core.Configuration.IsJoint)
        {
            leaderLog.LeaveJoint();
            return true;
        }

        if (core.Configuration.IsVoter(core.Id))
        {
            return true;
        }

        replicator.Replicate();
        transfer.HandOverAsRemoved();
        return false;
    }

    private LogIndex AgreedIndex()
    {
        QuorumConfig current = core.Configuration;
        if (Plants.Built && core.Has(RaftFaults.CountLearners) && current.Learners.Length > 0)
        {
            return core.Tracker.AgreedMatch(QuorumConfig.Create([.. current.Voters, .. current.Learners]));
        }

        return core.Tracker.AgreedMatch(core.DecidingConfig);
    }

    private void AgeCommits(int ticks)
    {
        _ticks += ticks;
        _commits.Enqueue((_ticks, core.Log.Commit));
        while (_ticks - _commits.Peek().Tick >= core.Options.ElectionTicks)
        {
            _caughtUpFrom = LogIndex.Max(_caughtUpFrom, _commits.Dequeue().Commit);
        }
    }
}
