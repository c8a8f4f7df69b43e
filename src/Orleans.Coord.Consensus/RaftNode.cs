using System.Runtime.InteropServices;

namespace Orleans.Coord.Consensus;

/// <summary>
/// One member of a Raft group, as a pure state machine. It takes messages, ticks, proposals and completed writes, and
/// returns one <see cref="Ready"/> per turn. It starts no thread, reads no clock, does no I/O, and draws its only
/// randomness from the generator passed in. It is not safe for concurrent use. This class is only the entry point; its
/// parts do the work.
/// </summary>
public sealed class RaftNode
{
    private readonly RaftCore _core;
    private readonly PersistQueue _writes = new();
    private readonly List<Message> _released = [];
    private readonly Outbox _outbox;
    private readonly Handover _handover;
    private readonly MessageJudge _judge;
    private readonly Elections _elections;
    private readonly Leadership _leadership;
    private readonly LeaderLog _leaderLog;
    private readonly Replicator _replicator;
    private readonly Follower _follower;
    private readonly LinearizableReads _reads;
    private readonly SnapshotSender _snapshotsOut;
    private readonly SnapshotReceiver _snapshotsIn;

    /// <summary>Starts a member from its own storage. A sole voter campaigns at once.</summary>
    public RaftNode(RaftStart start, RaftOptions options, SplitMix64 random)
    {
        options.Validate();
        _core = new RaftCore(start, options);
        _outbox = new Outbox(_core, _writes);

        var queue = new ReadIndexQueue();
        var confirmations = new ReadConfirmations();
        _judge = new MessageJudge(_core, queue);
        _handover = new Handover(_core, _writes, confirmations, start.HardState);
        _reads = new LinearizableReads(_core, _outbox, queue, confirmations, incarnation: random.Next());
        _snapshotsOut = new SnapshotSender(_core, _outbox);
        _snapshotsIn = new SnapshotReceiver(_core, _outbox);

        var transfer = new LeaderTransfer(_core, _outbox);
        _leaderLog = new LeaderLog(_core, transfer);
        _replicator = new Replicator(_core, _outbox, _snapshotsOut);
        _leadership = new Leadership(_core, _outbox, _leaderLog, transfer, _replicator, _reads, _snapshotsOut);
        _follower = new Follower(_core, _outbox, _writes);
        _elections = new Elections(_core, _outbox, _leadership, _snapshotsIn, random);
        _elections.ResetTimer();
        if (Configuration.IsSoleVoter(Id))
        {
            Campaign();
        }
    }

    /// <summary>This member.</summary>
    public ReplicaId Id => _core.Id;

    /// <inheritdoc cref="RaftStart.Tenure"/>
    internal ushort Tenure => _core.Tenure;

    /// <summary>The latest term it has seen (Raft paper, figure 2: currentTerm).</summary>
    public Term Term => _core.Term;

    /// <summary>The candidate that it voted for in that term, or none (votedFor).</summary>
    public ReplicaId Vote => _core.Vote;

    /// <summary>Its role in that term.</summary>
    public RaftRole Role => _core.Role;

    /// <summary>The leader it knows of in that term, or none.</summary>
    public ReplicaId Leader => _core.Leader;

    /// <summary>The newest term that began because its previous leader gave up leadership on request.</summary>
    public Term HandedOver => _elections.HandedOver;

    /// <summary>Its log.</summary>
    public RaftLog Log => _core.Log;

    /// <summary>The configuration that it uses: the newest one in its log, committed or not.</summary>
    public QuorumConfig Configuration => _core.Configuration;

    /// <summary>
    /// The entry that contains <see cref="Configuration"/>. It is committed once <see cref="RaftLog.Commit"/> reaches
    /// it.
    /// </summary>
    public LogIndex ConfigurationIndex => _core.Configurations.CurrentIndex;

    /// <summary>
    /// Whether it leads and has committed an entry of its own term, so that it knows all that is committed.
    /// </summary>
    public bool HasCommittedInTerm => _core.HasCommittedInTerm;

    /// <summary>
    /// Whether this member wins an election only with the votes of all voters. That is so after the stores were put
    /// back to copies of different ages, until the log has an entry of a later term. A majority of such copies may lack
    /// committed entries, but only the newest log of all gets every vote (Raft paper, section 5.4.1). The same holds
    /// for founders, because an empty store may be one that was wiped.
    /// </summary>
    internal bool NeedsAllVotes => _core.NeedsAllVotes;

    /// <summary>
    /// The configuration in force at an entry, for a new snapshot. The entry must not be older than the newest
    /// snapshot.
    /// </summary>
    public QuorumConfig ConfigurationAt(LogIndex index) => _core.Configurations.At(index);

    /// <summary>
    /// Ticks until <see cref="Tick"/> has something to do. A host may sleep until then, and report all of them in one
    /// call. It may also wake up earlier.
    /// </summary>
    public int TicksUntilDue => _core.Leads ? _leadership.TicksUntilDue : _elections.TicksUntilDue;

    /// <summary>Changes how often this member sends heartbeats while it leads, for impatient followers.</summary>
    /// <param name="ticks">The interval. It is kept between 1 and <see cref="RaftOptions.HeartbeatTicks"/>.</param>
    public void BeatEvery(int ticks) => _core.HeartbeatTicks = Math.Clamp(ticks, 1, _core.Options.HeartbeatTicks);

    /// <summary>
    /// If this member leads, sends heartbeats now, unless it has since the last tick. The next ones are due an interval
    /// later. So a host can make the heartbeats of many groups coincide. Call it after <see cref="Tick"/>.
    /// </summary>
    internal void Beat()
    {
        if (_core.Leads)
        {
            _leadership.Beat();
        }
    }

    /// <summary>Reports time that has passed. Only time in which this member could receive messages counts.</summary>
    /// <param name="ticks">How many ticks have passed.</param>
    public void Tick(int ticks = 1)
    {
        Invariant.Check(ticks > 0);
        _handover.Tick(ticks);
        if (!_core.Leads)
        {
            _elections.Tick(ticks);
        }
        else if (!_leadership.Tick(ticks))
        {
            StepDown();
        }
    }

    /// <summary>Handles a message from another member. Late and outdated messages are ignored.</summary>
    public void Step(Message message)
    {
        Invariant.Check(message.To == Id);
        Invariant.Check(message.From != ReplicaId.None);
        if (message.Term > Term)
        {
            if (!_elections.MeetHigherTerm(message))
            {
                return;
            }
        }
        else if (message.Term < Term && !AnswerLowerTerm(message))
        {
            return;
        }

        Dispatch(message);
    }

    /// <summary>
    /// Says why a message cannot be true, in words for the operator; null if it may be true. Changes nothing.
    /// </summary>
    /// <param name="message">A message for this member.</param>
    /// <param name="wallMs">Milliseconds since 1970; see <see cref="CoordLimits.MaxTerm"/>.</param>
    public string? WhyUntrue(Message message, long wallMs = 0)
    {
        ArgumentNullException.ThrowIfNull(message);
        return _judge.WhyUntrue(message, wallMs);
    }

    /// <summary>
    /// The committed entry that a leader's message contradicts, because the leader has another entry in its place or
    /// gives it another term. Null if there is none. Either that leader or this member has lost committed entries.
    /// </summary>
    public LogIndex? Contradicts(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return _judge.Contradicts(message);
    }

    /// <summary>
    /// The connection to a member broke. A leader probes it again. A follower that loses its leader stops waiting and
    /// soon asks for pre-votes. Members that still hear that leader refuse them.
    /// </summary>
    public void PeerUnreachable(ReplicaId peer)
    {
        if (_core.Leads)
        {
            _replicator.Unreachable(peer);
        }
        else if (peer == Leader && Role == RaftRole.Follower)
        {
            _elections.LeaderUnreachable();
        }
    }

    /// <summary>
    /// Stands for election without waiting for a time-out. A pre-vote comes first. Only a voter does so.
    /// </summary>
    public void Campaign() => _elections.Campaign();

    /// <summary>
    /// Hands leadership to a voter once that voter has the whole log. Until then, and for one election time-out at
    /// most, this member refuses proposals. Returns whether the attempt was started.
    /// </summary>
    public bool TransferLeadership(ReplicaId target) => _leadership.TransferTo(target);

    /// <summary>Appends a command to the leader's log; it goes out with the next <see cref="TakeReady"/>.</summary>
    /// <param name="payload">The command. The caller must not change the bytes any more.</param>
    public ProposeResult Propose(ReadOnlyMemory<byte> payload) => _leaderLog.Propose(payload);

    /// <summary>
    /// Changes the membership to <paramref name="target"/>. If the voters differ, this takes a joint configuration,
    /// which the leader leaves by itself. Only one change is possible at a time, and none before the leader has
    /// committed an entry of its term. Until then, the leader may not know all committed entries, and could miss
    /// another change.
    /// </summary>
    public ProposeResult ProposeConfiguration(QuorumConfig target) => _leaderLog.ProposeConfiguration(target);

    /// <summary>
    /// Whether this member leads and the other one follows closely: it answers, and lacks nothing that was committed an
    /// election timeout ago. As a voter it would hold up no commit for longer (Ongaro's thesis, section 4.2.1).
    /// </summary>
    public bool IsCaughtUp(ReplicaId id) => _leadership.IsCaughtUp(id);

    /// <summary>Whether this member leads, and another one that answers has not reached its newest snapshot.</summary>
    public bool IsAnyBeforeSnapshot => _core.Leads && _core.Tracker.IsAnyActiveBefore(_core.Snapshot.Index);

    /// <summary>Whether this member leads, and refuses proposals because too many entries wait for its disk.</summary>
    public bool IsDiskBehind => _core.Leads && _leaderLog.IsDiskBehind;

    /// <summary>How far the other member's log is known to match; 0 unless this member leads.</summary>
    public LogIndex MatchOf(ReplicaId id) => _core.PeerOf(id)?.Match ?? default;

    /// <summary>
    /// Asks for an index such that a read served after that entry is applied sees every write acknowledged before now.
    /// The answer comes as a <see cref="ReadState"/>; it may be lost with a message, so callers ask again after a
    /// while, with a new number.
    /// </summary>
    /// <param name="context">The caller's number of the read, not used before by this node object.</param>
    /// <returns>False if no leader is known; no answer will come.</returns>
    public bool ReadIndex(ulong context) => _reads.Ask(context);

    /// <summary>
    /// Asks a quorum whether this member still leads. The answer comes as for <see cref="ReadIndex"/>. But a new leader
    /// need not have committed an entry yet, so slow disks delay no answer, and the index proves nothing.
    /// </summary>
    /// <param name="context">As for <see cref="ReadIndex"/>.</param>
    /// <returns>False if this member does not lead; no answer will come.</returns>
    public bool ConfirmLeadership(ulong context) => _reads.AskForTerm(context);

    /// <summary>
    /// Takes everything that the host has to do. Call it once, at the end of each turn: nothing is returned twice.
    /// </summary>
    public Ready TakeReady()
    {
        if (_core.Leads)
        {
            _leadership.EndTurn();
        }

        LogReset? reset = _handover.TakeReset();
        ReadOnlySpan<Entry> entries = Log.TakeUnwritten();
        HardState? hardState = _handover.TakeHardState(entries);
        return new Ready
        {
            Reset = reset,
            Token = _handover.TakeToken(hasWrite: hardState is not null || !entries.IsEmpty),
            Entries = entries,
            HardState = hardState,
            Messages = CollectionsMarshal.AsSpan(_outbox.Take()),
            PromisedMessages = _outbox.Held,
            Committed = _handover.TakeCommitted(),
            ReadStates = _reads.Take(),
            SnapshotReads = _snapshotsOut.Take(),
            SnapshotChunks = _snapshotsIn.Take(),
            SoftState = _handover.TakeSoftState(),
        };
    }

    /// <summary>
    /// All writes up to <paramref name="token"/> are durable. Messages that waited for them come with the next Ready,
    /// unless their term has passed.
    /// </summary>
    public void Persisted(long token)
    {
        Invariant.Check(token > 0);
        _released.Clear();
        if (_writes.Complete(token, _released) is not { } durable)
        {
            return;
        }

        Log.StableTo(LogIndex.Min(durable, Log.LastIndex));
        if (_core.Leads && !_leadership.Stored())
        {
            StepDown();
        }

        _reads.Persisted(token);
        foreach (Message message in _released)
        {
            Invariant.Check(message.Term <= Term);
            if (message.Term == Term)
            {
                Release(message);
            }
        }
    }

    /// <summary>
    /// The state machine has applied the entries up to <paramref name="index"/>; memory may be freed.
    /// </summary>
    public void Applied(LogIndex index)
    {
        Invariant.Check(index <= _handover.Delivered);
        RaftOptions options = _core.Options;
        Log.AppliedTo(index, options.MaxWindowBytes, options.MaxUnappliedBytes);
        Log.Release(_core.Leads ? _core.Tracker.StoredByAllActive(index) : index);
    }

    /// <summary>A snapshot of this member's own state is durable; it may now be sent to followers.</summary>
    public void SnapshotTaken(SnapshotMetadata snapshot)
    {
        Invariant.Check(snapshot.Index <= Log.Applied);
        Invariant.Check(Log.Matches(snapshot.Index, snapshot.Term));
        _core.Snapshot = snapshot.Index > _core.Snapshot.Index ? snapshot : _core.Snapshot;
    }

    /// <summary>
    /// The store is about to forget the entries up to <paramref name="index"/>, which <see cref="SnapshotTaken"/>
    /// covers. Followers that need them get the snapshot instead.
    /// </summary>
    public void Compact(LogIndex index)
    {
        Invariant.Check(index <= _core.Snapshot.Index);
        if (index > Log.BaseIndex)
        {
            Log.Compact(index);
            _core.Configurations.Compact(index);
        }

        Invariant.Check(Log.BaseIndex >= index);
    }

    /// <summary>The host has read a piece that a <see cref="SnapshotRead"/> asked for.</summary>
    /// <param name="read">What was asked.</param>
    /// <param name="data">The piece, from the offset on.</param>
    /// <param name="done">Whether the snapshot ends with it.</param>
    public void SupplySnapshotChunk(in SnapshotRead read, ReadOnlyMemory<byte> data, bool done) =>
        _snapshotsOut.Supply(read, data, done);

    /// <summary>
    /// The host can no longer read the snapshot for a follower. The node starts over, with a newer one if there is one.
    /// </summary>
    public void SnapshotUnavailable(ReplicaId to) => _snapshotsOut.Unavailable(to);

    /// <summary>The host has room for the next piece of the snapshot being received.</summary>
    public void SnapshotChunkTaken(in SnapshotChunk chunk) => _snapshotsIn.ChunkTaken(chunk);

    /// <summary>
    /// The host gave up receiving a snapshot. If the leader sends another piece, the node asks it to start over.
    /// </summary>
    public void SnapshotAborted() => _snapshotsIn.Abort();

    /// <summary>
    /// A received snapshot is durable. Returns true if the host must now load the state machine from it; the log then
    /// restarts at its index. Returns false if the log has caught up in the meantime; the host then continues as
    /// before.
    /// </summary>
    public bool SnapshotInstalled(SnapshotMetadata snapshot)
    {
        ReplicaId leader = _snapshotsIn.Finish(snapshot);
        if (_core.Leads || snapshot.Index <= Log.Commit)
        {
            return false;
        }

        Invariant.Check(snapshot.Index > _core.Snapshot.Index);
        bool matches = Log.Matches(snapshot.Index, snapshot.Term);
        _core.Snapshot = snapshot;
        if (matches)
        {
            Log.CommitTo(snapshot.Index);
        }
        else
        {
            RestartAfterSnapshot();
        }

        if (leader != ReplicaId.None && leader == Leader)
        {
            _follower.Acknowledge(leader, snapshot.Index);
        }

        return !matches;
    }

    private void RestartAfterSnapshot()
    {
        if (Role != RaftRole.Follower)
        {
            // This candidate may be missing in the snapshot's configuration.
            StepDown();
        }

        _core.RestartAfterSnapshot();
        _writes.Truncate(_core.Snapshot.Index.Next);
        _handover.Restart();
    }

    private void StepDown() => _elections.BecomeFollower(Term, ReplicaId.None);

    private void Release(Message message)
    {
        if (message.To == Id)
        {
            Step(message);
        }
        else
        {
            _outbox.Send(message);
        }
    }

    /// <summary>
    /// Tells a leader or candidate of an earlier term about the newer one. Without this answer, a member whose term ran
    /// ahead could never rejoin: the others refuse its pre-votes while they hear that leader. Returns whether the
    /// message must still be handled.
    /// </summary>
    private bool AnswerLowerTerm(Message message)
    {
        Message? answer = message switch
        {
            Append or Heartbeat or InstallSnapshot =>
                new AppendResponse(Id, message.From, Term, false, default, default, default),
            PreVote => new PreVoteResponse(Id, message.From, Term, false),
            RequestVote => new RequestVoteResponse(Id, message.From, Term, false),
            ReadIndexRequest or ReadIndexResponse or TimeoutNow or AppendResponse or HeartbeatResponse
                or InstallSnapshotResponse or PreVoteResponse or RequestVoteResponse => null,
        };
        if (answer is not null)
        {
            _outbox.Send(answer);
        }

        return message is ReadIndexRequest or ReadIndexResponse;
    }

    private void Dispatch(Message message)
    {
        switch (message)
        {
            case Append append:
                _elections.HearLeader(append.From);
                _follower.Handle(append);
                break;
            case AppendResponse response:
                if (!_leadership.Handle(response))
                {
                    StepDown();
                }

                break;
            case Heartbeat heartbeat:
                HandleHeartbeat(heartbeat);
                break;
            case HeartbeatResponse response:
                _leadership.Handle(response);
                break;
            case InstallSnapshot install:
                _elections.HearLeader(install.From);
                if (!_follower.Reaches(install))
                {
                    _snapshotsIn.Handle(install);
                }

                break;
            case InstallSnapshotResponse response:
                _snapshotsOut.Handle(response);
                break;
            case ReadIndexRequest request:
                _reads.Handle(request);
                break;
            case ReadIndexResponse response:
                _reads.Handle(response);
                break;
            default:
                DispatchElection(message);
                break;
        }
    }

    private void DispatchElection(Message message)
    {
        switch (message)
        {
            case RequestVote request:
                _elections.Handle(request);
                break;
            case RequestVoteResponse response:
                _elections.HandleVote(response.From, response.Granted, RaftRole.Candidate);
                break;
            case PreVote request:
                _elections.Handle(request);
                break;
            case PreVoteResponse response when !response.Granted || response.Term == Term.Next:
                _elections.HandleVote(response.From, response.Granted, RaftRole.PreCandidate);
                break;
            case TimeoutNow:
                _elections.HandleTimeoutNow();
                break;
            default:
                Invariant.Check(message is PreVoteResponse, "unknown message");
                break;
        }
    }

    private void HandleHeartbeat(Heartbeat heartbeat)
    {
        _elections.HearLeader(heartbeat.From);
        // The leader may name more than this log has, if an operator has accepted the loss of its tail.
        _follower.CommitTo(LogIndex.Min(heartbeat.LeaderCommit, Log.LastIndex));
        _outbox.Send(new HeartbeatResponse(Id, heartbeat.From, Term, _reads.Confirm(heartbeat.ReadRound)));
    }
}
