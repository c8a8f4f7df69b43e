using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// One member of the consensus group. It joins the Raft core, the tree, the log and the clients. It is a
/// single-threaded actor: its host gives it turns. A turn is <see cref="BeginTurn"/>, any number of events, then
/// <see cref="EndTurn"/>. This class only runs the turn; its parts do the work.
/// </summary>
public sealed class Replica
{
    private const int WatchesPerTurn = 1000;
    private const int ListsEndedPerTurn = 64;

    private const string DepartedReason =
        "its list of children took long, and too many of them were deleted meanwhile; it can list again";

    // What several parts share.
    private readonly ReplicaOptions _options;
    private readonly RaftWork _raftWork = new();
    private readonly CurrentTree _tree;
    private readonly ReplicaTime _clock;
    private readonly ReplicaStatus _status;
    private readonly ApplyResult _lastResult = new();
    private readonly IPeerTransport? _transport;
    private readonly PeerDisks _disks;
    private readonly GroupPace _pace;
    private readonly Lag _lag;

    private readonly ILogStore _log;
    private readonly CommittedEntries _committed;

    // The other members.
    private readonly PeerLinks _links;
    private readonly PeerInbox _inbox;
    private readonly Forwarding _forwarding;
    private readonly LeaderWatch _leader;
    private readonly CommitReports? _reports;
    private readonly HungDisks _hungDisks;

    // The group.
    private readonly FeatureAgreement _features;
    private readonly DivergenceWatch _divergence;
    private readonly MembershipSteering _membership;
    private readonly Reaping _reaping;

    // Admission, see docs/inside/performance.md.
    private readonly Scheduler _scheduler;
    private readonly WriteWindow _window;
    private readonly ReplyRoom _replies;

    // The clients.
    private readonly Administrators _admins;
    private readonly ClientTable _table;
    private readonly RequestServer _server;
    private readonly Attaching _attaching;
    private readonly LocalSessions _local;
    private readonly SessionExpiry _expiry;
    private readonly DisconnectGraces _graces;
    private readonly Heartbeats _heartbeats;
    private readonly Confirmations _confirmations;
    private readonly Resending _resending;
    private readonly WatchEvents _events;
    private readonly ServiceGate _gate;
    private readonly OwnerProof? _proof;

    // Snapshots.
    private readonly SnapshotDuty _snapshots;
    private readonly RestoreDuty _restore;

    private Replica(
        ReplicaOptions options, RaftNode raft, CoordStateMachine machine, IPeerTransport? transport, ILogStore log,
        ISnapshotStore snapshots, TurnTime now, ulong firstTicket, long firstBatch)
    {
        _options = options;
        Raft = raft;
        _transport = transport;
        _log = log;
        _tree = new CurrentTree(machine, options);
        _clock = new ReplicaTime(raft, _tree) { Now = now };
        _status = new ReplicaStatus(raft, isAlone: transport is null);
        var tickets = new Tickets(firstTicket);
        var buffers = new WriteBuffers();
        Administrators admins = _admins = new Administrators(options, _tree, _status);

        _lag = new Lag(_tree, _clock);
        _pace = new GroupPace(options, raft, _tree, _clock, _status, Counters, _lag);
        _disks = new PeerDisks(options, raft, _tree, _clock, _status);
        _links = new PeerLinks(options, raft, _clock, tickets, transport);
        _hungDisks = new HungDisks(options, raft, _clock, _links);
        _forwarding = new Forwarding(options, _status, _links);
        _features = new FeatureAgreement(options, raft, _tree, _links);
        _divergence = new DivergenceWatch(options, raft, _tree, _clock, _status, _links);
        var proposals = new Proposals(
            options, raft, _raftWork, _tree, _clock, buffers, _features, _divergence, _forwarding);
        _membership = new MembershipSteering(
            options, raft, _raftWork, _tree, _clock, _status, buffers, transport, _disks, proposals, log.LastIndex);

        _window = new WriteWindow(options.WindowWork / (_status.IsAlone ? 1 : 2), _pace);
        _replies = new ReplyRoom(options.Budgets ?? new ClientBudgets(requestBytes: 0, replyBytes: 0));
        _scheduler = new Scheduler(options.TurnWork, _window, _replies);

        var authenticator = new Authenticator(options.Authentication, options.PasswordSecret);
        var barriers = new Barriers(raft, _raftWork, _clock);
        _table = new ClientTable(options, _tree, _clock, _window, _replies);
        _tree.Machine.Watches.Origins = _table.OriginOf;
        _table.NoteIdsInUse();
        _events = new WatchEvents(_lastResult, _table, _replies, Counters, options);
        _reaping = new Reaping(options, raft, _tree, _clock, buffers, _disks, _pace, proposals);
        _expiry = new SessionExpiry(
            options, raft, _tree, _clock, _status, Counters, buffers, _lastResult, _pace, _table, proposals);
        _graces = new DisconnectGraces(options, _tree, _clock, _table, _expiry);
        _heartbeats = new Heartbeats(
            options, raft, _raftWork, _tree, _clock, _status, tickets, _lag, _links, _table, _expiry.Leases,
            firstBatch);
        var limit = new SessionLimit(options, raft, _tree, _clock, Counters, _disks, _table, _expiry);
        _local = new LocalSessions(
            options, _tree, _clock, _status, tickets, buffers, _lastResult, _table, proposals, limit);
        var writes = new SessionWrites(
            options, raft, _tree, _clock, _status, Counters, buffers, admins, _disks, _window, proposals, _membership,
            _divergence, _reaping);
        _resending = new Resending(options, raft, _clock, _status, _lag, _table, writes, barriers, _heartbeats, _links);
        var answers = new Answers(
            options, raft, _tree, Counters, buffers, _lastResult, admins, _table, _local, _events, _scheduler, _replies,
            authenticator, _membership, _expiry);
        _proof = _status.IsAlone && options.Raft.ConfirmReadsByWrite
            ? new OwnerProof(options, raft, _raftWork, _clock, tickets, _table)
            : null;
        _server = new RequestServer(
            options, _tree, _clock, _status, Counters, tickets, _lastResult, _table, _scheduler, _replies, writes,
            barriers, _heartbeats, _local, answers, authenticator, _resending, _proof);
        _committed = new CommittedEntries(
            options, raft, _tree, _lastResult, transport, _pace, proposals, _server, _replies, Apply);
        _attaching = new Attaching(
            options, raft, _tree, _clock, _status, Counters, tickets, buffers, _lastResult, _table, _local, _expiry,
            proposals, _server, _heartbeats, authenticator, limit);
        var joining = new Joining(raft, _raftWork, _tree, _clock, tickets, _lag, _heartbeats);
        _gate = new ServiceGate(
            options, raft, _tree, _clock, _status, _lag, _table, _local, _attaching, joining, _heartbeats, _membership);
        _confirmations = new Confirmations(_tree, barriers, _heartbeats, joining, _server, _gate, _resending);

        _reports = options.PeerMemory is { } memory ? new CommitReports(memory) : null;
        _leader = new LeaderWatch(
            options, raft, _raftWork, _status, _pace, _links, _expiry, _heartbeats, _attaching, _forwarding, _resending,
            _gate);
        _inbox = new PeerInbox(
            options, raft, _raftWork, _clock, _status, Counters, buffers, transport, _disks, _pace, _lag, _links,
            proposals, _membership, _expiry.Leases, _heartbeats, _divergence, _reports, _hungDisks);
        _snapshots = new SnapshotDuty(
            options, raft, _raftWork, _tree, _clock, _status, Counters, _lastResult, transport, _disks, _pace, _links,
            log, snapshots, _gate, _local);
        _restore = new RestoreDuty(
            options, raft, _tree, _clock, _status, buffers, _lastResult, admins, _disks, proposals, _table,
            _local, _expiry.Leases, _heartbeats, authenticator);
    }

    /// <summary>The tree, for inspection in the replica's turn.</summary>
    public CoordStateMachine Machine => _tree.Machine;

    /// <summary>The consensus state, for inspection in the replica's turn.</summary>
    public RaftNode Raft { get; }

    /// <summary>The sessions' deadlines, for inspection in the replica's turn.</summary>
    public SessionLeases Leases => _expiry.Leases;

    /// <summary>The time at which the turn began.</summary>
    public TurnTime Now => _clock.Now;

    /// <summary>The group's time, in milliseconds since 1970. One wrong clock does not change it.</summary>
    public long StampMs => _clock.StampMs;

    /// <summary>What was refused since this replica was opened.</summary>
    public ReplicaCounters Counters { get; } = new();

    /// <summary>
    /// Whether clients can be served. Either this member leads and has applied everything committed before, or it
    /// follows a leader that acknowledges its sessions' touches.
    /// </summary>
    public bool CanServe => _status.CanServe;

    /// <summary>
    /// Whether clients that agree to it may read this member's own tree. The tree may be old, because this member has
    /// had no leader for a tick.
    /// </summary>
    public bool IsReadOnly => _status.IsReadOnly;

    /// <summary>Whether this is the only member of its group.</summary>
    public bool IsAlone => _status.IsAlone;

    /// <summary>Whether this member was removed. It then serves nobody, and never will under its id.</summary>
    public bool IsRemoved => _membership.IsRemoved;

    /// <summary>Whether this member votes. If not, it is an observer, or waits to be added or promoted.</summary>
    public bool IsVoter => _membership.IsVoter;

    /// <summary>Whether this member is to vote, and the change that makes it a voter is not complete.</summary>
    internal bool AwaitsVote => _membership.AwaitsVote;

    /// <inheritdoc cref="MembershipSteering.NextReturn"/>
    internal int? NextReturn => _membership.NextReturn;

    /// <summary>Whether the group knows this member. If not, it waits to be added.</summary>
    public bool IsMember => _membership.IsMember;

    /// <summary>Whether the disk is so full that only writes that free space are accepted.</summary>
    public bool IsDiskLow => _disks.IsLow;

    /// <summary>Whether the tree is so large that only writes that free space are accepted.</summary>
    public bool IsTreeFull => _disks.IsTreeFull;

    /// <summary>The memory above which the tree is full.</summary>
    public long MaxTreeBytes => _disks.MaxTreeBytes;

    /// <summary>Whether no majority has room on its disks and in memory, so that all members refuse writes.</summary>
    public bool IsGroupFull => _disks.IsGroupFull;

    /// <summary>
    /// Why writes are refused: after some entry, no majority of the voters agrees on the state. Null while all is well.
    /// </summary>
    public string? WritesStopped => _divergence.WritesStopped;

    /// <summary>The newest entry after which a majority of the voters is known to have this member's state.</summary>
    public long DigestAgreedIndex => _divergence.AgreedIndex;

    /// <summary>The feature level that another member knows; 0 for one that is not linked.</summary>
    public byte FeatureLevelOf(ReplicaId member) => _links.FeatureLevelOf(member);

    /// <summary>
    /// The newest entry after which both another member and this one reported their state's digest, and whether the
    /// digests are equal; null if there is none.
    /// </summary>
    public (long Index, bool IsSame)? CompareWith(ReplicaId member) => _divergence.CompareWith(member);

    /// <summary>The voters whose clocks are far from the middle one, and by how many milliseconds.</summary>
    public IReadOnlyList<(ReplicaId Member, long OffsetMs)> ClocksFarOff => _clock.FarOff(_options.Id);

    /// <summary>Messages from other members that could not be true.</summary>
    public long UntrueMessages => _links.UntrueMessages;

    /// <summary>Sends a note to the linked members with the next turn, see <see cref="IMemberNotes"/>.</summary>
    public void SendNote(ReadOnlySpan<byte> note) => _links.SendNote(note);

    /// <summary>Connections that have a session here.</summary>
    public int LocalSessionCount => _table.Count;

    /// <summary>
    /// The sessions that only this member knows, each with its time-out and the time left, in milliseconds. Do not keep
    /// the list.
    /// </summary>
    public IEnumerable<(long SessionId, int TimeoutMs, long RemainingMs)> LocalSessions => _local.All;

    /// <summary>The number of reads and syncs that wait for proof that the leader still leads.</summary>
    public int PendingBarriers => _confirmations.PendingBarriers;

    /// <summary>The snapshot that this member is writing of its own tree; null for none.</summary>
    public SnapshotMetadata? OwnSnapshot => _snapshots.Own;

    /// <summary>Whether a snapshot of its own was asked for or begun, and has neither finished nor failed.</summary>
    public bool IsSnapshotPending => _snapshots.IsPending;

    /// <summary>The last restore that was decided, and its outcome; null if there was none since the start.</summary>
    public (long Id, CoordErrorCode Code)? LastRestore => _restore.Last;

    /// <summary>Whether the replica wants another turn soon, even without an event.</summary>
    public bool WantsTurn =>
        _snapshots.WantsTurn || _scheduler.WantsTurn || Machine.Watches.IsRemoving || _committed.WantsTurn;

    /// <summary>Which members' disks finish no write.</summary>
    internal HungDisks HungDisks => _hungDisks;

    /// <summary>What this member remembers about the others' data; null if its host keeps no such record.</summary>
    internal IPeerMemory? PeerMemory => _options.PeerMemory;

    /// <inheritdoc cref="ReplicaOptions.StaysAlone"/>
    internal bool StaysAlone => _options.StaysAlone;

    /// <inheritdoc cref="RaftNode.NeedsAllVotes"/>
    internal bool NeedsAllVotes => Raft.NeedsAllVotes;

    /// <summary>Recovers a member from its storage.</summary>
    /// <param name="options">What the host decides.</param>
    /// <param name="log">The durable log, open and owned.</param>
    /// <param name="snapshots">The durable snapshots.</param>
    /// <param name="peers">The links to the other members; null for a group of one.</param>
    /// <param name="random">Seeded by the host.</param>
    /// <param name="now">The time.</param>
    /// <param name="tree">
    /// Returns what <see cref="ReadTree"/> has read, if the host runs that on another thread. Called once the log is
    /// read. Null to read it here.
    /// </param>
    /// <param name="replayed">The log's end, if the host has applied the whole log to that tree.</param>
    /// <exception cref="StorageException">A snapshot or the log cannot be read.</exception>
    /// <exception cref="FeatureLevelException">The group is at a level that this member does not know.</exception>
    public static Replica Open(
        ReplicaOptions options, ILogStore log, ISnapshotStore snapshots, IPeerTransport? peers, SplitMix64 random,
        TurnTime now, Func<CoordStateMachine?>? tree = null, SnapshotMetadata? replayed = null)
    {
        Invariant.Check(options.Voters.Count == 0 || options.Voters.Contains(options.Id));
        SnapshotMetadata? latest = replayed ?? snapshots.Latest;
        var start = new RaftStart
        {
            Id = options.Id,
            Tenure = options.PeerMemory?.Tenure ?? 0,
            HardState = log.HardState,
            Snapshot = latest
                ?? new SnapshotMetadata(default, default, QuorumConfig.Create([.. options.Voters]).Encode()),
            FirstIndex = replayed?.Index.Next ?? log.FirstIndex,
            LastIndex = log.LastIndex,
            NoConfigurationAfter = log.NoConfigurationAfter,
            ReadEntries = log.Read,
            NeedsAllVotesThrough = options.PeerMemory?.RolledBackTo ?? options.NeedsAllVotesThrough,
        };
        var raft = new RaftNode(start, options.Raft, random);
        CoordStateMachine machine = latest is null
            ? TreeLoader.Limit(new CoordStateMachine(), options)
            : TreeLoader.Known(tree?.Invoke() ?? TreeLoader.Read(snapshots, latest), latest, options);
        if (peers is null || options.StaysAlone)
        {
            LoneMember.Require(raft.Configuration, options.Id);
        }

        // Both numbers start at random. The ticket of an entry from before a restart must not match a new one. Nor may
        // an answer to an old batch of touches count for a new batch.
        return new Replica(
            options, raft, machine, peers, log, snapshots, now, firstTicket: random.Next(),
            firstBatch: (long)(random.Next() >> 2));
    }

    /// <summary>
    /// Reads the tree from the newest snapshot. Needs nothing else, so a host can run it while <see cref="Open"/> reads
    /// the log. Returns null if there is no snapshot.
    /// </summary>
    /// <exception cref="StorageException">The snapshot cannot be read.</exception>
    /// <exception cref="FeatureLevelException">It is at a level that this version does not know.</exception>
    public static CoordStateMachine? ReadTree(ISnapshotStore snapshots) =>
        snapshots.Latest is { } latest ? TreeLoader.Read(snapshots, latest) : null;

    /// <summary>A turn begins.</summary>
    public void BeginTurn(TurnTime now)
    {
        _clock.Now = now;
        _committed.BeginTurn();
        _window.BeginTurn(now.MonotonicMs);
        _scheduler.BeginTurn(now.MonotonicMs);
    }

    /// <summary>
    /// The turn's events are in. What they proposed goes to the log as one append, committed entries are applied, and
    /// the clients' output is ready to be sent.
    /// </summary>
    public void EndTurn()
    {
        _server.ServeWaiting();
        LimitDeparted();
        Machine.Watches.RemoveSome(WatchesPerTurn);
        do
        {
            _raftWork.IsPending = false;
            Work(Raft.TakeReady());
            _membership.Follow();
            _server.ServeWaiting();
        }
        while (_raftWork.IsPending);

        _forwarding.EndTurn();
        _replies.EndTurn();
        _heartbeats.SendTouches();
        _divergence.Send();
        _disks.EndTurn(_links);
        _pace.Report(_links, hasClients: _table.Count + _table.Attaching.Count > 0, _committed.Overload);
        _transport?.Flush();
        _snapshots.StartIfDue();
        _snapshots.Continue();
    }

    /// <summary>
    /// The number of ticks until <see cref="Tick"/> has something to do, at most <paramref name="most"/>. A host may
    /// sleep that long, and then report all of them at once.
    /// </summary>
    public int TicksUntilDue(int most)
    {
        long dueMs = Math.Min(_graces.DueMs, Math.Min(_table.UnloggedLeases.DueMs, _expiry.DueMs));
        dueMs = Math.Min(dueMs, _proof?.DueMs ?? long.MaxValue);
        if (dueMs < Now.MonotonicMs + ((long)most * _options.TickMs))
        {
            most = (int)Math.Max(1, (dueMs - Now.MonotonicMs + _options.TickMs - 1) / _options.TickMs);
        }

        // What a lone member asks for cannot be lost.
        bool waits = _snapshots.IsWriting || _expiry.IsBehind || _local.IsBehind || _reaping.IsBehind || (!IsAlone
            && ((!Raft.Leads() && _heartbeats.HasUnacknowledged) || _table.Attaching.Count > 0
                || _confirmations.PendingBarriers > 0 || _resending.IsDue || !CanServe));
        return waits || _scheduler.WantsTick || _replies.WantsTick || _committed.AnyWait ? 1
            : IsAlone ? most : Math.Min(most, Raft.TicksUntilDue);
    }

    /// <summary>
    /// Time has passed. If the host was stopped for longer than it meant to sleep, it does not report the extra time.
    /// It could not hear the others then, so none of them counts as silent.
    /// </summary>
    /// <param name="ticks">How many times <see cref="ReplicaOptions.TickMs"/>.</param>
    public void Tick(int ticks = 1)
    {
        _expiry.ExcuseSilence(ticks);
        _clock.RanMs += (long)ticks * _options.TickMs;
        Raft.Tick(ticks);
        _raftWork.IsPending = true;
        TickPeers();
        _proof?.Tick();
        _replies.Tick(_clock.RanMs, _committed.AnyWait);
        _scheduler.Retry();
        _local.Expire();
        _graces.ProposeExpiries();
        _reaping.NoteMemory();
        if (_status.Governs)
        {
            _expiry.ProposeExpiries();
            _reaping.ProposeReaping();
            _restore.ProposeEndIfStale();
        }

        _membership.Reconcile();
    }

    /// <summary>
    /// Whether clients can connect to this member; true at first. While its host starts or stops they cannot, and
    /// their sessions do not age.
    /// </summary>
    public void Reachable(bool isReachable)
    {
        _expiry.Reachable(isReachable);
        if (!isReachable)
        {
            _graces.WithdrawAll();
        }
    }

    /// <summary>All appends with this token or a lower one are durable.</summary>
    public void Persisted(long token)
    {
        _hungDisks.Persisted(token);
        if (_proof?.Persisted(token) != false)
        {
            Raft.Persisted(token);
        }
    }

    /// <summary>
    /// A snapshot is durable. If it is this member's own, the log before it may be deleted. If it is the leader's, it
    /// is now installed.
    /// </summary>
    public void SnapshotPersisted(SnapshotMetadata metadata) => _snapshots.Persisted(metadata);

    /// <summary>There was no space for a snapshot. Another one is tried later.</summary>
    public void SnapshotAborted(SnapshotMetadata metadata) => _snapshots.Aborted(metadata);

    /// <summary>Takes a snapshot of all that is committed by now, however little was logged since the last.</summary>
    public void SnapshotSoon() => _snapshots.TakeSoon();

    /// <summary>The oldest entry that <see cref="ReadApplied"/> can read.</summary>
    public LogIndex FirstReadable => _snapshots.FirstReadable;

    /// <summary>Reads applied entries for a backup, as <see cref="ILogStore.Read"/> does.</summary>
    /// <exception cref="StorageException">They are damaged. <see cref="FirstReadable"/> then skips them.</exception>
    public void ReadApplied(LogIndex from, LogIndex to, int maxBytes, List<Entry> entries) =>
        _snapshots.ReadApplied(from, to, maxBytes, entries);

    /// <summary>
    /// Keeps the log from an entry on for a backup, even if snapshots cover it. Null keeps only what this member needs.
    /// If the disk is full, the log is deleted anyway.
    /// </summary>
    public void KeepLogFrom(LogIndex? first) => _snapshots.KeepFrom = first;

    /// <summary>Free disk space fell below the reserve, or is above it again.</summary>
    public void DiskLow(bool low) => _snapshots.DiskLow(low);

    /// <summary>An envelope came from another member.</summary>
    /// <exception cref="DivergenceException">It shows that one of the members has lost writes.</exception>
    public void PeerMessage(ReplicaId from, ReadOnlyMemory<byte> envelope)
    {
        _inbox.Take(from, envelope);
        _scheduler.Retry();
    }

    /// <summary>The link to a member broke; what was on its way is lost.</summary>
    public void PeerUnreachable(ReplicaId peer) => _leader.Unreachable(peer);

    /// <summary>
    /// Hands leadership to another voter, so that this member can stop without a gap. Returns false if nobody can take
    /// over. <paramref name="mayTakeOver"/> limits the choice.
    /// </summary>
    public bool HandOver(Func<ReplicaId, bool>? mayTakeOver = null) => _membership.HandOver(mayTakeOver ?? (_ => true));

    /// <summary>
    /// Changes the membership on the host's behalf, where a cluster runtime knows the members. The change is judged
    /// when it is applied, like an operator's request. Returns false if this member does not lead, another change is
    /// under way, or there is no room.
    /// </summary>
    public bool ChangeMembers(in ReconfigRequest request) => _membership.Change(request);

    /// <summary>A client's first frame arrived.</summary>
    public void Connect(IClientConnection connection, ConnectRequest request) =>
        _attaching.Connect(connection, request);

    /// <summary>Request frames arrived.</summary>
    public void Receive(IClientConnection connection, ClientFrames frames) => _server.Receive(connection, frames);

    /// <summary>A connection's client has read some or all of the output that had filled up.</summary>
    public void Drained(IClientConnection connection) => _server.Drained(connection);

    /// <summary>The host has checked the token that it got by <see cref="IKerberosExchange.Take"/>.</summary>
    public void KerberosAnswered(IClientConnection connection, SaslStep step)
    {
        ArgumentNullException.ThrowIfNull(connection);
        if (connection.Attachment is ClientSession { State: SessionState.Live, Kerberos: { } login } session)
        {
            login.Answered(step);
            _heartbeats.KeepAlive(session);
            _server.Answered(session);
        }
    }

    /// <summary>The connection is gone. The session stays until it expires, or its disconnect grace is over.</summary>
    public void Disconnected(IClientConnection connection)
    {
        _graces.Disconnected(connection);
        _table.Disconnected(connection);
    }

    /// <summary>Milliseconds until a local session expires, negative once it has; null if there is none.</summary>
    public long? LocalSessionRemaining(long sessionId) => _local.Remaining(sessionId);

    /// <summary>The connection that a session has at this member, or null.</summary>
    internal ClientSession? FindClient(long sessionId) =>
        _table.TryGet(sessionId, out ClientSession? session) ? session : null;

    /// <summary>Whether a connection's identities make it an administrator.</summary>
    internal bool IsAdministrator(CallerIdentities who) => _admins.Include(who);

    /// <summary>Ends a session at an operator's request, as its expiry would.</summary>
    /// <returns>False if the session does not exist, or the log has no room.</returns>
    public bool EndSession(long sessionId) => Machine.Sessions.TryGet(sessionId, out Session? session)
        ? _expiry.TryEnd(session)
        : _local.End(sessionId);

    /// <summary>Whether a caller is an administrator, who may take and restore snapshots.</summary>
    /// <param name="address">The caller's IP address.</param>
    /// <param name="scheme"><c>digest</c>, or <c>ip</c>.</param>
    /// <param name="credentials"><c>user:password</c>, or empty.</param>
    /// <returns>
    /// <see cref="CoordErrorCode.Ok"/>, <see cref="CoordErrorCode.AuthFailed"/> or <see cref="CoordErrorCode.NoAuth"/>.
    /// </returns>
    public CoordErrorCode RightToRestore(string address, string scheme, string credentials) =>
        _restore.RightOf(address, scheme, credentials);

    /// <summary>The identities of a caller without a session, for reads on its behalf.</summary>
    /// <param name="address">The caller's IP address.</param>
    /// <param name="scheme"><c>digest</c>, or <c>ip</c>.</param>
    /// <param name="credentials"><c>user:password</c>, or empty.</param>
    /// <returns>Null if the credentials prove no identity.</returns>
    public CallerIdentities? Identify(string address, string scheme, string credentials) =>
        _restore.Identify(address, scheme, credentials);

    /// <summary>
    /// Offers a part of a snapshot to the log. Once all parts are committed in order, <see cref="LastRestore"/> tells
    /// whether the snapshot is now the tree. If so, all sessions have ended. If leadership is lost, the restore may end
    /// half-way.
    /// </summary>
    /// <param name="id">A number that no other restore has.</param>
    /// <param name="part">The part's number, from 1.</param>
    /// <param name="parts">The number of parts.</param>
    /// <param name="bytes">One of <see cref="SnapshotParts.Cut"/>.</param>
    public PartVerdict OfferPart(long id, int part, int parts, ReadOnlySpan<byte> bytes) =>
        _restore.OfferPart(id, part, parts, bytes);

    /// <summary>Serves at most so many requests in a second, pings aside. The others wait. 0 means no limit.</summary>
    internal void LimitRequests(int perSecond) => _scheduler.Rate =
        perSecond <= 0 ? null : _scheduler.Rate?.PerSecond == perSecond ? _scheduler.Rate : new RequestRate(perSecond);

    /// <inheritdoc cref="CurrentTree.Limit"/>
    internal void LimitTree(long bytes) => _tree.Limit(bytes);

    // A list in slices keeps the children that are deleted meanwhile.
    private void LimitDeparted()
    {
        long most = _tree.MaxBytes / CoordLimits.DepartedPart;
        for (int left = ListsEndedPerTurn;
            left > 0 && Machine.ShedDeparted(most, Now.MonotonicMs) is { } id
                && _table.TryGet(id, out ClientSession? session);
            left--)
        {
            _table.Close(session, DepartedReason, ClosingKind.Limit);
        }
    }

    private void TickPeers()
    {
        if (IsAlone)
        {
            return;
        }

        _links.Lanes!.Tick(Now.MonotonicMs);
        _leader.ForgetWhatIsLost();
        _reports?.ReportIfDue(_options.Id, Raft, Now, _links);
        _hungDisks.Tick(_membership);
        _lag.Update();
        _gate.OpenIfDue();
        _attaching.DropStuck();
        if (_status.Leader != ReplicaId.None)
        {
            _resending.ResendIfDue();
        }

        _gate.CloseIfDue();
    }

    private void Work(Ready ready)
    {
        if (ready.Reset is { } reset)
        {
            _hungDisks.Issued(reset.Token);
            _log.Reset(reset.Index, reset.Term, reset.Token);
        }

        foreach (Message message in ready.Messages)
        {
            _links.SendRaft(message);
        }

        if (ready.Token != 0)
        {
            // The others get the entries before this member writes them, because their way to the disk is longer.
            _transport?.Flush();
            _snapshots.Logged(ready.Entries);
            _hungDisks.Issued(ready.Token);
            _proof?.Issued(ready.Token);
            _log.Append(ready.Entries, ready.HardState, ready.Token);
        }

        // The calls below may reach the node, which ends the spans' lives.
        ReadState[] readStates = ready.ReadStates.ToArray();
        SnapshotRead[] reads = ready.SnapshotReads.ToArray();
        SnapshotChunk[] chunks = ready.SnapshotChunks.ToArray();
        SoftState? changed = ready.SoftState;
        _committed.Add(ready.Committed);
        _committed.Apply();
        if (changed is { } state)
        {
            _leader.Changed(state);
        }

        foreach (ReadState read in readStates)
        {
            _confirmations.Take(read);
            _scheduler.Retry();
        }

        _confirmations.PassApplied();
        _snapshots.Feeds.Supply(reads);
        _snapshots.Receive(chunks);
    }

    private void Apply(Entry entry)
    {
        Machine.NoteTerm(entry.Term.Value);
        long zxid = entry.Index.Value;
        if (entry.Kind != EntryKind.Command)
        {
            Machine.Advance(zxid);
            if (entry.Kind == EntryKind.NoOp)
            {
                BeginTerm(entry.Term);
            }

            return;
        }

        _features.RequireKnown(zxid, Command.LevelOf(entry.Payload.Span));
        if (!Command.TryRead(entry.Payload.Span, out Command command))
        {
            // Nobody proposes such an entry. If one is in the log all the same, all members have it and all skip it.
            Machine.Apply(zxid, entry.Payload.Span, _lastResult);
            _divergence.Applied(zxid);
            return;
        }

        Machine.Apply(zxid, command, _lastResult);
        _committed.Applied(entry.Payload.Length);
        _snapshots.Applied(entry.Payload.Length, command);
        bool isRestored = Machine.Successor is not null;
        if (isRestored)
        {
            _tree.Machine = TreeLoader.Limit(Machine.Successor!, _options);
        }

        _divergence.Applied(zxid);
        // Events first: a client must hear of a change before it can see anything newer.
        bool late = Plants.Built && _options.Has(ReplicaFaults.EventsLate);
        if (!late)
        {
            _events.Send(zxid);
        }

        AfterApply(command, isRestored);
        if (late)
        {
            _events.Send(zxid);
        }
    }

    private void AfterApply(in Command command, bool isRestored)
    {
        switch (command.Kind)
        {
            case CommandKind.Request:
                _expiry.AfterRequest(command);
                _server.AfterRequest(command);
                break;
            case CommandKind.CreateSession or CommandKind.AttachSession:
                _attaching.AfterAttach(command);
                break;
            case CommandKind.ExpireSession:
                _expiry.AfterExpire(command);
                break;
            case CommandKind.RestorePart:
                _restore.AfterPart(command, isRestored);
                break;
            case CommandKind.Part when !Machine.Joined.IsEmpty:
                if (Command.TryRead(Machine.Joined.Span, out Command whole) && whole.Kind == CommandKind.Request)
                {
                    AfterApply(whole, isRestored);
                }

                Machine.ForgetParts();
                break;
        }
    }

    // Everything committed before this term is applied.
    private void BeginTerm(Term term)
    {
        Machine.ForgetParts();
        _status.AppliedTerm = term;
        if (!_status.Governs)
        {
            return;
        }

        _features.BeginTerm();
        _restore.BeginLeading();
        _membership.ProposeFirst();
        _expiry.BeginLeading();
        _reaping.BeginLeading();
        if (!IsRemoved)
        {
            _gate.Open();
        }
    }
}
