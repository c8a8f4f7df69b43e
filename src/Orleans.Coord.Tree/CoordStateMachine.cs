using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Znodes, sessions and watches as one deterministic state machine. The same entries give the same state, replies and
/// digest on every replica. Validation happens here, when an entry is applied: a refused request is still an entry.
/// Single-threaded; nothing that clients send can make it throw. This class is the entry point; its parts do the work.
/// </summary>
public sealed partial class CoordStateMachine
{
    private readonly TreeCore _core;
    private readonly Quotas _quotas;
    private readonly SessionLives _sessions;
    private readonly NumberedWrites _numbered;
    private readonly WriteRequests _writes;
    private readonly ReapableZnodes _reapable;
    private readonly RestoreParts _restore;
    private readonly CommandParts _parts = new();
    private readonly VirtualNodes _virtualNodes;
    private readonly TreeReads _reads;
    private readonly WatchRequests _watches;
    private EntryLimits? _limits;

    /// <summary>Creates the state before the first entry: the tree of a new ZooKeeper.</summary>
    public CoordStateMachine()
        : this(new ZnodeTree(), new SessionTable(), lastApplied: 0)
    {
    }

    private CoordStateMachine(
        ZnodeTree tree, SessionTable sessions, long lastApplied, byte level = FeatureLevels.First)
    {
        _core = new TreeCore(tree, sessions, lastApplied);
        _quotas = new Quotas(_core);
        var acls = new AclWrites(_core);
        var creation = new ZnodeCreation(_core, _quotas, acls);
        var znodes = new ZnodeWrites(_core, _quotas);
        var keeper = new KeeperWrites(_core, creation, znodes, _quotas);
        _sessions = new SessionLives(_core, znodes, _quotas);
        _reapable = new ReapableZnodes(_core, znodes);
        _writes = new WriteRequests(
            creation, znodes, acls, keeper, new MultiWrites(_core, creation, znodes, keeper), _reapable, _sessions,
            new Reconfiguration(_core));
        _numbered = new NumberedWrites(_core, _writes);
        _restore = new RestoreParts(_core);
        _virtualNodes = new VirtualNodes(_core);
        _reads = new TreeReads(_core, _virtualNodes);
        _watches = new WatchRequests(_core);
        RaiseLevel(level);
    }

    /// <summary>What this member's settings change about reads.</summary>
    public ReadRules ReadRules
    {
        get => _core.ReadRules;
        set
        {
            _core.ReadRules = value;
            _virtualNodes.Update();
        }
    }

    /// <summary>The index of the last applied entry. It is also the zxid of the newest write.</summary>
    public long LastApplied => _core.LastApplied;

    /// <summary>
    /// The time of the newest entry, in milliseconds since 1970. It is the highest stamp so far, unless the leader's
    /// clock is far behind it (<see cref="CoordLimits.MaxTimeLagMs"/>).
    /// </summary>
    public long LastTime
    {
        get => _core.LastTime;
        private init => _core.LastTime = value;
    }

    /// <summary>
    /// The highest level of any entry so far (<see cref="FeatureLevels"/>): what the group has agreed to do.
    /// </summary>
    public byte FeatureLevel => _core.FeatureLevel;

    /// <summary>The sessions.</summary>
    public SessionTable Sessions => _core.Sessions;

    /// <summary>
    /// The watches set at this replica. They are local: neither snapshots nor the digest contain them.
    /// </summary>
    public WatchTable Watches => _core.Watches;

    /// <summary>The ensemble, as in <c>/zookeeper/config</c>.</summary>
    public EnsembleConfig Ensemble
    {
        get => _core.Ensemble;
        private set => _core.Ensemble = value;
    }

    /// <summary>The zxid of the last restore or change of members.</summary>
    public long ConfigZxid => Tree.Find(Reconfiguration.ConfigPath)?.Fields.Mzxid ?? 0;

    /// <summary>
    /// The zxid at which this tree was founded. Snapshots, imports and recoveries keep it, so it tells the trees of
    /// different ensembles apart. It is 0 for a tree that did not begin with <see cref="FoundedAt"/>.
    /// </summary>
    public long FoundingZxid => Tree.Find(Reconfiguration.ConfigPath)?.Czxid ?? 0;

    /// <summary>Reads the records that the next requests need, before these are served.</summary>
    public Prefetch Prefetch => Tree.Prefetch;

    /// <summary>The digests of the newest entries, for comparison with other replicas.</summary>
    public DigestLog Digests { get; } = new();

    /// <summary>Number of znodes, including the root and the three of <c>/zookeeper</c>.</summary>
    public int ZnodeCount => Tree.Count;

    /// <summary>Number of ephemeral znodes.</summary>
    public int EphemeralCount => Tree.EphemeralCount;

    /// <summary>Sum of the lengths of all paths and data, bytes.</summary>
    public long ApproximateDataSize => Tree.DataSize;

    /// <summary>
    /// Memory that the znodes take, roughly: their paths, data and access control lists, and 200 bytes for each.
    /// A znode with children takes 200 more.
    /// </summary>
    public long MemoryBytes => Tree.MemoryBytes;

    /// <summary><see cref="MemoryBytes"/>, plus the sessions and their kept results.</summary>
    public long StateBytes => Tree.MemoryBytes + Sessions.MemoryBytes;

    /// <summary>
    /// Unfinished lists keep the children that are deleted meanwhile. If those take more than so many bytes, this frees
    /// some, or returns the session whose list has kept the most for the longest. The caller must abandon that list.
    /// Call it in each turn, with a monotonic clock.
    /// </summary>
    public long? ShedDeparted(long mostBytes, long nowMs) => Tree.Departures.Shed(mostBytes, nowMs);

    /// <summary>Number of different access control lists.</summary>
    public int AclCount => Tree.Acls.Count;

    /// <summary>This replica's history has all changes with a higher zxid.</summary>
    public long HistoryHorizon => _core.History.Horizon;

    /// <summary>How many writes a hard limit has refused since this replica started.</summary>
    public long QuotaRefusals => _quotas.Refusals;

    /// <summary>How many writes have exceeded a soft limit since this replica started.</summary>
    public long QuotaWarnings => _quotas.Warnings;

    /// <summary>The first quotas, with what is used. Do not keep the list across a change.</summary>
    public IEnumerable<QuotaReport> Quotas => _quotas.Reports();

    /// <summary>
    /// What single reads and watches have cost so far, beyond the bytes of requests and replies, in units of about a
    /// nanosecond.
    /// </summary>
    public long ExtraWork => _core.ExtraWork + Watches.RemovalWork + Tree.WalkWork;

    /// <summary>
    /// Whether parts of a snapshot are being collected, to replace this state. Snapshots of this state do not contain
    /// them, so none may begin until then. After a restart, the replica collects the parts from the log again.
    /// </summary>
    public bool IsRestoring => _restore.IsCollecting;

    /// <summary>
    /// Whether parts are being collected, of a snapshot or of a large command. No snapshot may begin until then.
    /// </summary>
    public bool IsCollecting => IsRestoring || _parts.IsCollecting;

    /// <summary>The large command that ran with the last entry, until <see cref="ForgetParts"/>.</summary>
    public ReadOnlyMemory<byte> Joined => _parts.Whole;

    /// <summary>The state that replaces this one after the entry just applied; null except after a restore.</summary>
    public CoordStateMachine? Successor => _restore.Successor;

    /// <summary>
    /// The rolling digest. It covers paths, data, stats, access control lists, sessions, removed members, level and
    /// time. Replicas that have applied the same entries have the same digest, whatever snapshots they were restored
    /// from.
    /// </summary>
    public ulong Digest => TreeHash.Pair(
        Tree.Digest + (Sessions.Digest * 3) + Ensemble.RemovedDigest + LevelDigest, LastTime);

    /// <summary>Bugs to plant; for tests only.</summary>
    internal TreeFaults Faults
    {
        get => Sessions.Faults;
        set => Sessions.Faults = _core.History.Faults = _core.Budget.Faults = value;
    }

    internal ZnodeTree Tree => _core.Tree;

    /// <summary>How much of its budget the last applied entry has used.</summary>
    internal EntryBudget Budget => _core.Budget;

    // Snapshots from before feature levels are at the level that adds nothing to the digest.
    private ulong LevelDigest => (ulong)(FeatureLevel - FeatureLevels.Extensions);

    /// <summary>Creates the empty tree with which an ensemble begins.</summary>
    public static CoordStateMachine FoundedAt(long zxid)
    {
        var tree = new ZnodeTree();
        Znode config = tree.Find(Reconfiguration.ConfigPath)!.Value;
        tree.SetOrigin(config, config.ToStat() with { Czxid = zxid, Mzxid = zxid, Pzxid = zxid }, createdChildren: 0);
        tree.EndEntry();
        return FromImport(tree, zxid, 0, FeatureLevels.First);
    }

    /// <summary>Shows all znodes to a visitor, parents before their children.</summary>
    public void Visit(ZnodeVisitor visitor) => VisitedZnode.Visit(Tree, visitor);

    /// <summary>
    /// Gives entries other limits from <see cref="FeatureLevels.Bounded"/> on, which must be the same on every replica.
    /// For tests.
    /// </summary>
    public void LimitEntries(EntryLimits limits) => _limits = limits;

    /// <summary>Gives the history other limits, and starts it again.</summary>
    internal void LimitHistory(ChangeLimits limits) =>
        _core.History = new ChangeHistory(LastApplied, limits) { Faults = Faults };

    /// <summary>Applies one entry's payload.</summary>
    /// <param name="index">The entry's index, which is its zxid. Above <see cref="LastApplied"/>.</param>
    /// <param name="payload">A command of a known level; see <see cref="CommandCodec"/>.</param>
    /// <param name="result">Is reset, then filled.</param>
    public void Apply(long index, ReadOnlySpan<byte> payload, ApplyResult result)
    {
        ArgumentNullException.ThrowIfNull(result);
        if (Command.TryRead(payload, out Command command))
        {
            Apply(index, command, result);
            return;
        }

        result.Reset();
        Advance(index);
        result.Code = CoordErrorCode.MarshallingError;
    }

    /// <summary>Applies one entry whose payload is parsed already.</summary>
    public void Apply(long index, in Command command, ApplyResult result)
    {
        ArgumentNullException.ThrowIfNull(result);
        result.Reset();
        Advance(index);
        if (command.Level > FeatureLevel)
        {
            RaiseLevel(command.Level);
        }

        _core.Budget.Begin(_limits, FeatureLevel);
        Tree.BeginEntry();
        long walked = Tree.WalkWork;
        _core.LastTime = TimeOf(command.Time);

        result.Zxid = index;
        result.Code = command.Kind switch
        {
            CommandKind.Request => ApplyRequest(command, result),
            CommandKind.CreateSession => _sessions.Create(command, result),
            CommandKind.AttachSession => _sessions.Attach(command, result),
            CommandKind.ExpireSession => _sessions.Expire(command, result),
            CommandKind.RestorePart => _restore.Take(command),
            CommandKind.Part => ApplyPart(command, result),
            _ => CoordErrorCode.MarshallingError,
        };

        if (result.Code == CoordErrorCode.Ok)
        {
            _core.Triggers.Fire(index, LastTime, _core.History, Watches, result);
        }
        else
        {
            result.Body.Clear();
        }

        result.Refusal = Budget.Refusal;
        result.CommonWork = ReadWork.OfEntry(Budget, events: 0);
        _sessions.EndWatches(result);
        Budget.Visits += Watches.Firing.EndEntry();
        result.Work = ReadWork.OfEntry(Budget, result.EventCost)
            + ReadWork.Bytes(command.Body.Length + Joined.Length + result.Body.Length) + Tree.CopiedBytes
            + (Tree.Moved * ReadWork.Visit) + Math.Max(0, Tree.WalkWork - walked);
        _core.Triggers.Clear();
        Tree.EndEntry();
        if (DigestLog.IsDue(index))
        {
            Digests.Add(index, Digest);
        }
    }

    /// <summary>
    /// Drops a large command and its parts. The replica calls this when the command has run, and when a new leader's
    /// term begins: the rest of an unfinished one will never come.
    /// </summary>
    public void ForgetParts() => _parts.Forget();

    /// <summary>
    /// The term of the entry that is applied next. Clients read it as the version of <c>/zookeeper/coord</c>, to learn
    /// whether one leader's clock has stamped two writes. It is no part of the replicated state.
    /// </summary>
    public void NoteTerm(long term) => _virtualNodes.NoteTerm(term);

    /// <summary>Skips an entry that holds no command.</summary>
    public void Advance(long index)
    {
        Invariant.Check(index > LastApplied);
        _core.LastApplied = index;
    }

    /// <summary>
    /// Skips zxids that no entry has. The history begins again, because a client may have seen lost writes with them.
    /// </summary>
    public void Leap(long zxid)
    {
        Advance(zxid);
        LimitHistory(ChangeLimits.Default);
    }

    /// <summary>
    /// Estimates the work of a write, as a number of changed znodes, for the code that orders writes. Many bytes and
    /// watch events for sessions of this member count too.
    /// </summary>
    /// <param name="op">The operation on the wire.</param>
    /// <param name="body">Its body, readable or not.</param>
    /// <param name="identityBytes">The size of the caller's identities, which go into the log with each write.</param>
    public int WeightOf(OpCode op, ReadOnlySpan<byte> body, int identityBytes) =>
        WriteShape.Weigh(Tree, Watches, op, body, identityBytes);

    /// <summary>Estimates the work of a read in the same unit. It is 0 for a short path and a small reply.</summary>
    public int WeightOfRead(OpCode op, ReadOnlySpan<byte> body, int identityBytes) =>
        _reads.Weigh(op, body, identityBytes);

    /// <summary>Whether a numbered write has run before, so that running it again only repeats its answer.</summary>
    /// <param name="sessionId">The session.</param>
    /// <param name="body">The body of a request with <see cref="OpCode.Numbered"/>.</param>
    /// <param name="answerBytes">The size of that answer; otherwise 0.</param>
    public bool HasRun(long sessionId, ReadOnlySpan<byte> body, out int answerBytes) =>
        _numbered.HasRun(sessionId, body, out answerBytes);

    /// <summary>
    /// Runs exists, getData, getACL, getChildren, getChildren2, multiRead, getEphemerals, getAllChildrenNumber or
    /// whoAmI, and sets a watch if the request asks for one.
    /// </summary>
    /// <param name="op">The operation.</param>
    /// <param name="body">The request, without its header.</param>
    /// <param name="sessionId">The session that asks.</param>
    /// <param name="who">Its connection's identities.</param>
    /// <param name="reply">Receives the reply's body. Unchanged if the code is an error.</param>
    /// <returns>The reply's code.</returns>
    public CoordErrorCode Read(
        OpCode op, ReadOnlySpan<byte> body, long sessionId, CallerIdentities who, JuteWriter reply)
    {
        ArgumentNullException.ThrowIfNull(who);
        ArgumentNullException.ThrowIfNull(reply);
        return LongRead.IsLong(op)
            ? ReadWhole(op, body, sessionId, who, reply, [])
            : _reads.Read(op, body, sessionId, who, reply);
    }

    /// <summary>Whether a list is so long that it should be read in slices (<see cref="LongRead"/>).</summary>
    public bool IsLongList(OpCode op, ReadOnlySpan<byte> body) => _reads.IsLongList(op, body);

    /// <summary>
    /// Runs setWatches, setWatches2, addWatch, removeWatches or checkWatches for a connection that this replica serves.
    /// </summary>
    /// <param name="op">The operation.</param>
    /// <param name="body">The request, without its header.</param>
    /// <param name="sessionId">The session.</param>
    /// <param name="who">Its connection's identities.</param>
    /// <param name="reply">Receives the reply's body. Unchanged if the code is an error.</param>
    /// <param name="events">Receives what the client missed, from setWatches. Send them before the reply.</param>
    /// <returns>The reply's code.</returns>
    public CoordErrorCode WatchOperation(
        OpCode op,
        ReadOnlySpan<byte> body,
        long sessionId,
        CallerIdentities who,
        JuteWriter reply,
        List<WatchEvent> events)
    {
        ArgumentNullException.ThrowIfNull(who);
        ArgumentNullException.ThrowIfNull(reply);
        ArgumentNullException.ThrowIfNull(events);
        return op is OpCode.SetWatches or OpCode.SetWatches2
            ? ReadWhole(op, body, sessionId, who, reply, events)
            : _watches.Run(op, body, sessionId, who, reply);
    }

    /// <summary>
    /// The session's connection is gone, so none of its watches fires any more. If there are many,
    /// <see cref="WatchTable.RemoveSome"/> removes them bit by bit.
    /// </summary>
    public void ForgetWatches(long sessionId) => Watches.Forget(sessionId);

    /// <summary>
    /// Finds empty containers that once had a child and were never changed, and childless TTL znodes whose time is
    /// over. For each the leader proposes the request of <see cref="TryWriteReaping"/>. Each call continues where the
    /// last one stopped, and looks at no more than sixteen times <paramref name="max"/> znodes.
    /// </summary>
    /// <param name="nowMs">The leader's clock, in milliseconds since 1970.</param>
    /// <param name="max">The most paths to add.</param>
    /// <param name="paths">Receives the paths.</param>
    /// <returns>Whether to call again soon: some are left, or their paths were too long together.</returns>
    public bool CollectReapable(long nowMs, int max, List<byte[]> paths)
    {
        ArgumentNullException.ThrowIfNull(paths);
        return _reapable.Collect(nowMs, max, paths);
    }

    /// <summary>Writes the leader's command that deletes a collected znode. Returns false if it must stay.</summary>
    internal bool TryWriteReaping(ReadOnlySpan<byte> path, long nowMs, JuteWriter body, JuteWriter command) =>
        _reapable.TryWriteRequest(path, nowMs, body, command);

    /// <summary>Whether sweeping would free memory. Among many containers it may overlook a few empty ones.</summary>
    internal bool HasEmptyContainers => _reapable.HasEmptyContainers;

    /// <summary>Number of a session's ephemeral znodes.</summary>
    public int EphemeralCountOf(long sessionId) => Tree.EphemeralsOf(sessionId)?.Count ?? 0;

    /// <summary>The work of building a znode's path, in bytes. Each of its names may be anywhere in memory.</summary>
    public static int CostOfPath(ReadOnlySpan<byte> path)
    {
        const int LeastBytes = 128;
        const int BytesPerName = 16;
        return Math.Max(Math.Max(LeastBytes, path.Length), BytesPerName * path.Count((byte)'/'));
    }

    /// <summary>The paths of a session's ephemeral znodes, or of some of them, sorted.</summary>
    /// <param name="sessionId">The session.</param>
    /// <param name="skip">How many to leave out. Their order changes only when one is deleted.</param>
    /// <param name="bytes">The list ends once its paths count for this much, see <see cref="CostOfPath"/>.</param>
    public List<byte[]> EphemeralPaths(long sessionId, int skip = 0, long bytes = long.MaxValue)
    {
        var paths = new List<byte[]>();
        IndexedSet? slots = Tree.EphemeralsOf(sessionId);
        for (int i = skip; i < slots?.Count && bytes > 0; i++)
        {
            paths.Add(Tree[slots[i]]!.Value.FullPath());
            bytes -= CostOfPath(paths[^1]);
        }

        paths.Sort((a, b) => a.AsSpan().SequenceCompareTo(b));
        return paths;
    }

    /// <summary>Whether a caller may end sessions, move the leadership, and take and restore snapshots.</summary>
    /// <param name="who">The caller. The super user may.</param>
    /// <param name="byRootList">Whether it is enough that the root's list gives it all rights by name.</param>
    public bool IsAdministrator(CallerIdentities who, bool byRootList)
    {
        ArgumentNullException.ThrowIfNull(who);
        AclList acl = Tree.Root.Acl;
        return AclRules.IsSuper(who.Encoded) || (byRootList
            && Enumerable.Range(0, 5).Select(static bit => (Permissions)(1 << bit))
                .All(right => AclRules.Allows(acl, right, who.Encoded) && !AclRules.Allows(acl, right, default)));
    }

    /// <summary>
    /// Whether another state may replace this one. As far as zxids tell, it must be from this state's past. It must not
    /// need a feature level above the agreed one.
    /// </summary>
    public bool MayTakeOver(CoordStateMachine other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return _restore.MayTakeOver(other.LastApplied, other.FeatureLevel);
    }

    /// <summary>
    /// Turns this state into the one after a later entry of the group that takes it over. It keeps the persistent
    /// znodes, loses sessions and ephemerals, and gets that group's members. Use only the result from then on.
    /// </summary>
    /// <param name="index">The entry, at least <see cref="LastApplied"/>.</param>
    /// <param name="time">Its time, in milliseconds since 1970.</param>
    /// <param name="ensemble">The members.</param>
    /// <param name="level">The feature level that they have agreed on, at least this state's.</param>
    public CoordStateMachine At(long index, long time, EnsembleConfig ensemble, byte level)
    {
        ArgumentNullException.ThrowIfNull(ensemble);
        Invariant.Check(index >= LastApplied && level >= FeatureLevel && Tree.Snapshot is null);
        var change = new Change(index, Math.Max(time, LastTime));
        foreach (Session session in Sessions.All.OrderBy(static session => session.Id).ToArray())
        {
            foreach (int slot in Tree.EphemeralsOf(session.Id)?.ToArray() ?? [])
            {
                Tree.Delete(Tree[slot]!.Value, change);
            }
        }

        if (Tree.Find(Reconfiguration.ConfigPath) is { } config)
        {
            Tree.SetConfig(config, ensemble.IsEmpty ? [] : ensemble.ToText(), change);
        }

        Tree.EndEntry();
        CoordStateMachine later = FromImport(Tree, index, change.Time, level);
        later.Ensemble = ensemble;
        later.Faults = Faults;
        later._limits = _limits;
        return later;
    }

    /// <summary>Drops the list of members, for a tree that moves to a log with one owner. Sessions stay.</summary>
    public void ForgetMembers()
    {
        if (!Ensemble.IsEmpty && Tree.Find(Reconfiguration.ConfigPath) is { } config)
        {
            Tree.SetConfig(config, [], new Change(LastApplied, LastTime));
            Tree.EndEntry();
        }

        Ensemble = EnsembleConfig.None;
    }

    /// <summary>What reads see at a path: a znode, or a virtual one.</summary>
    internal Znode? FindReadable(ReadOnlySpan<byte> path) => _virtualNodes.FindReadable(path);

    /// <summary>Reads one path, and sets no watch.</summary>
    internal CoordErrorCode ReadPath(OpCode op, ReadOnlySpan<byte> path, CallerIdentities who, JuteWriter reply) =>
        _reads.ReadPath(op, path, who, reply);

    // Runs a long read in one slice.
    private CoordErrorCode ReadWhole(
        OpCode op, ReadOnlySpan<byte> body, long sessionId, CallerIdentities who, JuteWriter reply,
        List<WatchEvent> events)
    {
        var read = new LongRead(op, body.ToArray(), sessionId, who, reply, Array.MaxLength - reply.Length);
        bool done = read.Run(this, long.MaxValue);
        Invariant.Check(done && read.Changed is null);
        events.AddRange(read.Missed);
        return read.Code;
    }

    private CoordErrorCode ApplyRequest(in Command command, ApplyResult result)
    {
        if (command.SessionId != 0)
        {
            CoordErrorCode code = Sessions.Admit(command.SessionId, command.Generation, command.Position);
            if (code != CoordErrorCode.Ok)
            {
                return code;
            }
        }

        return command.Op == OpCode.Numbered ? _numbered.Run(command, result) : _writes.Run(command, result);
    }

    private CoordErrorCode ApplyPart(in Command part, ApplyResult result)
    {
        if (!_parts.Take(part))
        {
            return CoordErrorCode.BadArguments;
        }

        if (_parts.IsCollecting)
        {
            return CoordErrorCode.Ok;
        }

        if (!Command.TryRead(Joined.Span, out Command whole) || whole.Kind != CommandKind.Request)
        {
            return CoordErrorCode.MarshallingError;
        }

        // Copying many megabytes would take long, and every client waits meanwhile.
        Tree.Lasting = Joined;
        CoordErrorCode code = ApplyRequest(whole, result);
        Tree.Lasting = default;
        return code;
    }

    private void RaiseLevel(byte level)
    {
        Invariant.Check(level > FeatureLevel && level <= FeatureLevels.Latest);
        _core.FeatureLevel = level;
        _virtualNodes.Update();
    }

    // A clock slightly behind the last leader's must not turn time back. A clock far behind is either right, and the
    // other one was wrong, or it will be corrected itself.
    private long TimeOf(long stamp)
    {
        const long YearTenThousand = 253_402_300_800_000;
        if (FeatureLevel < FeatureLevels.Bounded)
        {
            return Math.Max(LastTime, stamp);
        }

        stamp = Math.Clamp(stamp, 1, YearTenThousand);
        return stamp > LastTime || LastTime - stamp > Budget.Limits.TimeLagMs ? stamp : LastTime;
    }
}
