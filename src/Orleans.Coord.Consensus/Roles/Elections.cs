namespace Orleans.Coord.Consensus;

/// <summary>
/// Decides this member's term, vote, role and leader: Raft paper, section 5.2 and 5.4.1; pre-vote: Ongaro's thesis,
/// section 9.6.
/// </summary>
internal sealed class Elections(
    RaftCore core, Outbox outbox, Leadership leadership, SnapshotReceiver snapshots, SplitMix64 random)
{
    // Time for an election between one member's turn and the next one's.
    private const int TurnsPerTimeout = 6;

    // A split vote or two are normal. After more terms without a leader, each one doubles the time for the next.
    private const int QuickTerms = 2;
    private const int MostDoublings = 4;

    private int _leaderlessTerms;
    private int _elapsed;
    private int _timeout;
    private bool _heardLeader;

    /// <summary>Ticks until <see cref="Tick"/> has something to do.</summary>
    public int TicksUntilDue => Math.Max(1, _timeout - _elapsed);

    /// <summary>The newest term that began because its previous leader gave up leadership on request.</summary>
    public Term HandedOver { get; private set; }

    /// <summary>
    /// Whether it has heard a leader within the shortest election time-out. If so, it helps nobody to replace that
    /// leader.
    /// </summary>
    private bool HearsLeader =>
        core.Leads || (core.Leader != ReplicaId.None && _elapsed < core.Options.ElectionTicks);

    /// <summary>
    /// Whether it may stand for election: as a voter of its newest configuration, or of an earlier one that may still
    /// be in force. If only a leaving voter has the newest entries, the group cannot continue without it. Such a voter
    /// leads without counting itself (Ongaro's thesis, section 4.2.2). A member that catches up may pass
    /// configurations in which a former holder of its id votes.
    /// </summary>
    private bool MayLead => core.Configurations.IsVoterAfter(
        core.Log.Commit, core.Id, Plants.Built && core.Has(RaftFaults.LeadAsFormerHolder) ? null : core.Tenure);

    private bool HasWon => core.Tracker.IsElectionWon(core.DecidingConfig)
        && (!core.NeedsAllVotes || (core.Tracker.HaveAllGranted(core.Configuration.Voters)
            && core.Tracker.HaveAllGranted(core.Configuration.Outgoing)));

    /// <summary>
    /// The shortest time for an election. The candidate and then a voter must sync their disks within it. With slow
    /// disks and a fixed time, each election would cancel the one before, for ever. Pre-votes need no disk.
    /// </summary>
    private int Patience => core.Options.ElectionTicks
        << (core.Role == RaftRole.PreCandidate ? 0 : Math.Clamp(_leaderlessTerms - QuickTerms, 0, MostDoublings));

    /// <summary>Time has passed for a member that does not lead.</summary>
    public void Tick(int ticks)
    {
        Invariant.Check(!core.Leads);
        // If one call reports several ticks, they may have passed before the leader's last message.
        _elapsed += _heardLeader && ticks > 1 ? 1 : ticks;
        _heardLeader = false;
        if (_elapsed >= _timeout)
        {
            // A learner cannot campaign. But it no longer hears its leader, so it may vote for another one: a change
            // may have made it a voter without its knowledge.
            _elapsed = 0;
            core.Leader = ReplicaId.None;
            Campaign();
        }
    }

    /// <summary>See <see cref="RaftNode.Campaign"/>.</summary>
    public void Campaign()
    {
        if (core.Leads || !MayLead)
        {
            return;
        }

        if (core.Configuration.IsSoleVoter(core.Id))
        {
            BecomeCandidate(false);
        }
        else
        {
            BecomePreCandidate();
        }
    }

    /// <summary>Follows a leader, or waits for one, in this term or a later one.</summary>
    public void BecomeFollower(Term term, ReplicaId leader)
    {
        Invariant.Check(term >= core.Term);
        Invariant.Check(leader != core.Id);
        if (core.Leads)
        {
            leadership.End();
        }

        if (term > core.Term)
        {
            core.Term = term;
            core.Vote = ReplicaId.None;
            _leaderlessTerms++;
        }

        _leaderlessTerms = leader == ReplicaId.None ? _leaderlessTerms : 0;
        core.Role = RaftRole.Follower;
        core.Leader = leader;
        ResetTimer();
    }

    /// <summary>
    /// The connection to the leader broke, so this member soon asks for pre-votes. Members that still hear that leader
    /// refuse them. All others notice the loss at the same moment, so they take turns. If they waited for random times,
    /// two of them would often split the votes.
    /// </summary>
    public void LeaderUnreachable()
    {
        Invariant.Check(core.Role == RaftRole.Follower);
        int wait = TurnAfter(core.Leader) * Math.Max(1, core.Options.ElectionTicks / TurnsPerTimeout);
        core.Leader = ReplicaId.None;
        _elapsed = 0;
        _timeout = 1 + Math.Min(wait, core.Options.ElectionTicks);
    }

    /// <summary>
    /// A message has a higher term, which ends this member's role (section 5.1). Returns whether to handle the message.
    /// </summary>
    public bool MeetHigherTerm(Message message)
    {
        switch (message)
        {
            case PreVote or PreVoteResponse { Granted: true }:
                return true;
            case RequestVote { IsTransfer: false } when HearsLeader:
                return false;
            case var _ when HearsLeader && core.Configuration.Contains(core.Id)
                && !core.Configuration.Contains(message.From):
                // Ignore the guest. If it is a new member that really leads, the old leader soon falls silent.
                return false;
            case Append or Heartbeat or InstallSnapshot:
                BecomeFollower(message.Term, message.From);
                return true;
            default:
                BecomeFollower(message.Term, ReplicaId.None);
                HandedOver = message is RequestVote { IsTransfer: true } ? core.Term : HandedOver;
                return true;
        }
    }

    /// <summary>A leader of this term speaks, so every candidate of the term has lost (section 5.2).</summary>
    public void HearLeader(ReplicaId leader)
    {
        bool hasPlants = Plants.Built && core.Options.Faults != RaftFaults.None;
        Invariant.Check(!core.Leads || hasPlants);
        Invariant.Check(core.Leader == ReplicaId.None || core.Leader == leader || hasPlants);
        if (core.Role != RaftRole.Follower || core.Leader != leader)
        {
            BecomeFollower(core.Term, leader);
        }

        _elapsed = 0;
        _heardLeader = true;
    }

    /// <summary>Another member asks whether it could win an election.</summary>
    public void Handle(PreVote request)
    {
        bool isUpToDate = IsUpToDate(request.LastLogIndex, request.LastLogTerm);
        bool granted = request.Term > core.Term && !HearsLeader && isUpToDate;
        outbox.Send(new PreVoteResponse(core.Id, request.From, granted ? request.Term : core.Term, granted));
        if (core.Role == RaftRole.Candidate && _leaderlessTerms > QuickTerms && !isUpToDate)
        {
            // The other one may have missed the request, and the next election is far away.
            AskForVote(request.From, isTransfer: false);
        }

        if (!HearsLeader && !isUpToDate)
        {
            // The other one lacks what this member has, so this member is the better candidate.
            StandWithin(1 + Patience - core.Options.ElectionTicks);
        }
    }

    /// <summary>Another member asks for this one's vote.</summary>
    public void Handle(RequestVote request)
    {
        Invariant.Check(request.Term == core.Term);
        bool free = core.Vote == request.From || (core.Vote == ReplicaId.None && core.Leader == ReplicaId.None);
        free |= Plants.Built && core.Has(RaftFaults.VoteTwice) && core.Role == RaftRole.Follower;
        if (!free || !IsUpToDate(request.LastLogIndex, request.LastLogTerm))
        {
            outbox.Send(new RequestVoteResponse(core.Id, request.From, core.Term, false));
            return;
        }

        if (core.Role == RaftRole.PreCandidate)
        {
            BecomeFollower(core.Term, ReplicaId.None);
        }

        Invariant.Check(core.Role == RaftRole.Follower);
        core.Vote = request.From;
        _elapsed = 0;
        outbox.SendWhenDurable(new RequestVoteResponse(core.Id, request.From, core.Term, true));
    }

    /// <summary>A member has answered a vote or a pre-vote.</summary>
    /// <param name="from">The member that answered. This member also answers itself.</param>
    /// <param name="granted">Whether it votes for this member.</param>
    /// <param name="asked">This member's role when it asked. If its role has changed since, the answer is
    /// ignored.</param>
    public void HandleVote(ReplicaId from, bool granted, RaftRole asked)
    {
        if (core.Role != asked)
        {
            return;
        }

        Invariant.Check(from != ReplicaId.None);
        core.Tracker.SetVote(from, granted);
        if (HasWon)
        {
            if (asked == RaftRole.PreCandidate)
            {
                BecomeCandidate(false);
            }
            else
            {
                BecomeLeader();
            }
        }
        else if (core.Tracker.IsElectionLost(core.Configuration))
        {
            BecomeFollower(core.Term, ReplicaId.None);
        }

        if (!granted && asked == RaftRole.Candidate)
        {
            // A majority hears no leader, so the votes are split. Another try need not wait for a whole time-out.
            StandWithin(1 + random.Below(Patience / 2));
        }
    }

    /// <summary>The leader asks this member to start an election at once, without a pre-vote.</summary>
    public void HandleTimeoutNow()
    {
        if (!core.Leads && MayLead)
        {
            BecomeCandidate(true);
        }
    }

    /// <summary>Restarts the election timer with a new random time-out.</summary>
    public void ResetTimer()
    {
        _elapsed = 0;
        _timeout = Patience + random.Below(Patience);
    }

    private void StandWithin(int ticks) => _timeout = Math.Min(_timeout, _elapsed + ticks);

    /// <summary>How many voters stand for election before this one after a leader is lost.</summary>
    private int TurnAfter(ReplicaId leader)
    {
        // The order starts with the id after the leader's, and wraps around after the highest id.
        int own = (byte)(core.Id.Value - leader.Value);
        int turn = 0;
        foreach (ReplicaId voter in core.Configuration.Voters)
        {
            turn += voter != leader && (byte)(voter.Value - leader.Value) < own ? 1 : 0;
        }

        return turn;
    }

    private void BecomePreCandidate()
    {
        Invariant.Check(!core.Leads);
        Invariant.Check(MayLead);
        core.Role = RaftRole.PreCandidate;
        core.Leader = ReplicaId.None;
        ResetTimer();
        core.Tracker.ClearVotes();
        foreach (Progress peer in core.Tracker.Peers)
        {
            if (core.Configuration.IsVoter(peer.Id))
            {
                outbox.Send(new PreVote(core.Id, peer.Id, core.Term.Next, core.Log.LastIndex, core.Log.LastTerm));
            }
        }

        HandleVote(core.Id, true, RaftRole.PreCandidate);
    }

    /// <summary>
    /// The candidate votes for itself with a message to itself. Like the requests, it waits until term and vote are
    /// durable.
    /// </summary>
    private void BecomeCandidate(bool isTransfer)
    {
        Invariant.Check(!core.Leads);
        Invariant.Check(MayLead);
        core.Role = RaftRole.Candidate;
        core.Term = core.Term.Next;
        core.Vote = core.Id;
        _leaderlessTerms++;
        core.Leader = ReplicaId.None;
        HandedOver = isTransfer ? core.Term : HandedOver;
        ResetTimer();
        core.Tracker.ClearVotes();
        if (Plants.Built && core.Has(RaftFaults.PromiseEarly))
        {
            HandleVote(core.Id, true, RaftRole.Candidate);
        }
        else
        {
            outbox.SendWhenDurable(new RequestVoteResponse(core.Id, core.Id, core.Term, true));
        }

        foreach (Progress peer in core.Tracker.Peers)
        {
            AskForVote(peer.Id, isTransfer);
        }
    }

    private void AskForVote(ReplicaId member, bool isTransfer)
    {
        if (core.Configuration.IsVoter(member))
        {
            outbox.SendWhenDurable(
                new RequestVote(core.Id, member, core.Term, core.Log.LastIndex, core.Log.LastTerm, isTransfer));
        }
    }

    private void BecomeLeader()
    {
        Invariant.Check(core.Role == RaftRole.Candidate);
        Invariant.Check(core.Vote == core.Id);
        core.Role = RaftRole.Leader;
        core.Leader = core.Id;
        _leaderlessTerms = 0;
        snapshots.Abort();
        leadership.Begin();
    }

    private bool IsUpToDate(LogIndex lastIndex, Term lastTerm) =>
        core.Log.IsUpToDate(lastIndex, lastTerm) || (Plants.Built && core.Has(RaftFaults.VoteForStaleLog));
}
