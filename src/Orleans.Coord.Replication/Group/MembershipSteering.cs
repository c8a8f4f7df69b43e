using System.Net;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Changes the members of the consensus group until they match <c>/zookeeper/config</c>. The leader makes one change at
/// a time, and the links follow. A new voter is a learner until it has caught up, so a change never costs the group its
/// quorum. While the wanted group is not possible, the voters stay the same.
/// </summary>
/// <param name="options">What the host decides.</param>
/// <param name="raft">The consensus core.</param>
/// <param name="raftWork">Says that the consensus core was given something.</param>
/// <param name="tree">The tree.</param>
/// <param name="clock">The time.</param>
/// <param name="status">Who leads, and whether this member serves.</param>
/// <param name="buffers">Where commands are written.</param>
/// <param name="transport">The links to the other members; null for a group of one.</param>
/// <param name="disks">How full the members' disks are.</param>
/// <param name="proposals">The way into the log.</param>
/// <param name="logAtStart">The last entry that was in the log when this member started.</param>
internal sealed class MembershipSteering(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    WriteBuffers buffers, IPeerTransport? transport, PeerDisks disks, Proposals proposals, LogIndex logAtStart)
{
    // Another member's clients wait this long for a leader's replay. A short replay is not worth a hand-over.
    private const int ReplayPatienceMs = 500;

    // A member that catches up, and applies nothing for so long, may be dialling an old address.
    private const int StuckMs = 3000;

    private readonly Dictionary<ReplicaId, DnsEndPoint> _given = new(options.Peers);
    private readonly DoubtedMembers _doubted = new(options, raft, tree, clock);

    // Members that have moved, and whose given addresses are still in use.
    private readonly List<ReplicaId> _moved = [];
    private EnsembleConfig _ensemble = tree.Machine.Ensemble;
    private QuorumConfig? _linkedFor;
    private bool _linkedDuringChange;
    private long _handedOverFor;
    private long _nextHandOverMs = long.MinValue;
    private EnsembleConfig? _judgedBy;
    private bool _isRemoved;
    private int _tenuresHeard;

    // The newest applied entry, and when it was applied.
    private (long Index, long RanMs) _progress;

    // The newest term that this member has led, and since when.
    private (Term Term, long RanMs) _led;

    // Since when another member's clients have waited for this leader's replay.
    private (Term Term, long SinceMs) _awaited;

    /// <summary>
    /// Whether this member was removed. It then serves nobody, and never will under its id. A removed voter stays while
    /// the group waits for new ones. They may never come, and somebody must then be there to correct the change.
    /// </summary>
    public bool IsRemoved
    {
        get
        {
            if (!ReferenceEquals(_judgedBy, tree.Machine.Ensemble))
            {
                _judgedBy = tree.Machine.Ensemble;
                _isRemoved = _judgedBy.HasRetired(Tenures.NumberOf(options.Id, raft.Tenure));
            }

            return _isRemoved && !(IsVoter && WaitsForVoters);
        }
    }

    /// <summary>Whether this member votes. If not, it is an observer, or waits to be added or promoted.</summary>
    public bool IsVoter => IsMember && raft.Configuration.IsVoter(options.Id);

    /// <summary>Whether this member is to vote, and the change that makes it a voter is not complete.</summary>
    public bool AwaitsVote => tree.Machine.Ensemble.Find(options.Id) is { IsObserver: false }
        && raft.ConfigurationAt(raft.Log.Commit) is var committed
        && (committed.IsJoint || !committed.IsVoter(options.Id));

    /// <summary>Whether the group knows this member. If not, it waits to be added.</summary>
    public bool IsMember =>
        raft.Configuration.Contains(options.Id) && raft.Configuration.TenureOf(options.Id) == raft.Tenure;

    /// <summary>
    /// The number for a new member once all ids were used; null if none can return. Ids take turns, so each rests for
    /// about as long as possible.
    /// </summary>
    public int? NextReturn => tree.Machine.FeatureLevel < FeatureLevels.IdsReturn ? null : Tenures.FirstFree(
        Math.Max(byte.MaxValue, tree.Machine.Ensemble.HighestNumber) + 1,
        id => tree.Machine.Ensemble.Find(id) is not null || raft.Configuration.Contains(id));

    /// <summary>
    /// Whether a reconfig must wait before it is proposed. A leader that has just taken over, perhaps because the last
    /// reconfig removed its predecessor, cannot tell yet which voters follow it, and would report a lack of quorum.
    /// </summary>
    public bool IsTooEarlyToJudge => raft.Leads()
        && (_led.Term != raft.Term
            || clock.RanMs - _led.RanMs < (long)options.Raft.ElectionTicks * options.TickMs)
        && tree.Machine.Ensemble.Members.Any(member => raft.Configuration.IsVoter(member.Replica)
            && !raft.IsCaughtUp(member.Replica));

    private bool WaitsForVoters => tree.Machine.Ensemble.Members.Any(
        member => !member.IsObserver && !raft.Configuration.IsVoter(member.Replica));

    // A leader that served as a follower is nearly up to date from its election on.
    private bool IsReplaying => !status.Governs && !status.CanServe;

    private bool IsChangeUnderWay =>
        raft.Configuration.IsJoint || raft.ConfigurationIndex > raft.Log.Commit;

    /// <summary>The first leader of a group writes down the members that it was started with.</summary>
    public void ProposeFirst()
    {
        if (options.FirstMembers is null || !tree.Machine.Ensemble.IsEmpty)
        {
            return;
        }

        ProposeMembers(new ReconfigRequest(null, null, options.FirstMembers, -1));
    }

    /// <summary>
    /// Changes the membership on the host's behalf, where a cluster runtime knows the members. The change is judged
    /// when it is applied, like an operator's request. Returns false if this member does not lead or still replays,
    /// another change is under way, a namespace needs a silo that would leave, or there is no room.
    /// </summary>
    public bool Change(in ReconfigRequest request) =>
        status.Governs && !IsChangeUnderWay && !ReturnsTooEarly(request)
        && !(tree.Machine.Ensemble.TryChange(request, 0, tree.Machine.FeatureLevel, out EnsembleConfig? next)
            && HarmsNamespaces(next))
        && ProposeMembers(request);

    /// <summary>Whether a reconfig adds a member although this one <see cref="ReplicaOptions.StaysAlone"/>.</summary>
    public bool WouldGrowLoneMember(ReadOnlySpan<byte> body) => options.StaysAlone
        && ReconfigRequest.TryRead(body, out ReconfigRequest request)
        && tree.Machine.Ensemble.TryChange(request, 0, tree.Machine.FeatureLevel, out EnsembleConfig? next)
        && next.Members.Any(member => member.Replica != options.Id);

    // The list removes a member at once, but the group may need its vote until that removal is committed.
    private bool ReturnsTooEarly(in ReconfigRequest request) =>
        request.ExpectedVersion != -1
        && request.ReturningIds.Any(id => IsChangeUnderWay || raft.Configuration.Contains(id))
        && !(Plants.Built && options.Faults.HasFlag(ReplicaFaults.ReturnEarly));

    private bool HarmsNamespaces(EnsembleConfig next) => options.HasGrid
        && SiloRemoval.Harms(tree.Machine, next, silo => silo == options.Id || raft.IsCaughtUp(silo));

    private bool ProposeMembers(in ReconfigRequest request)
    {
        buffers.Body.Clear();
        request.Write(buffers.Body);
        buffers.Command.Clear();
        CommandCodec.WriteRequest(
            buffers.Command, CommandOptions.ReconfigAllowed, clock.StampMs, 0, 0, 0, OpCode.Reconfig, default,
            buffers.Body.Written);
        return proposals.TrySubmit(buffers.Command.Written);
    }

    /// <summary>After each turn's entries: if the group has changed, links the members that it has now.</summary>
    public void Follow()
    {
        _led = raft.Leads() && _led.Term != raft.Term ? (raft.Term, clock.RanMs) : _led;
        // The configuration and the group change rarely, and always become new objects.
        int heard = options.PeerMemory?.TenuresHeard ?? 0;
        bool changed = !ReferenceEquals(_ensemble, tree.Machine.Ensemble) || heard != _tenuresHeard
            || !ReferenceEquals(_linkedFor, raft.Configuration) || _linkedDuringChange != IsChangeUnderWay;
        if (changed && !status.IsAlone)
        {
            NoteMoves();
        }

        if (transport is null || !(ForgetMovedAddresses() || changed))
        {
            return;
        }

        _ensemble = tree.Machine.Ensemble;
        (_linkedFor, _linkedDuringChange, _tenuresHeard) = (raft.Configuration, IsChangeUnderWay, heard);
        if (!(Plants.Built && options.Faults.HasFlag(ReplicaFaults.IgnoreTenure)))
        {
            options.PeerMemory?.Follow(_ensemble);
        }

        LinkMembers();
        Reconcile();
    }

    // For a member that moves from now on, the operator's setting at the start is out of date.
    private void NoteMoves()
    {
        if (tree.Machine.Ensemble.Version <= logAtStart.Value)
        {
            return;
        }

        foreach (EnsembleMember member in tree.Machine.Ensemble.Members)
        {
            EnsembleMember? before = _ensemble.Find(member.Replica);
            if (before is not null && AddressOf(before) != AddressOf(member))
            {
                _moved.Add(member.Replica);
            }

            if (NeedsNewLink(before, member))
            {
                _doubted.Add(member.Replica, raft.Log.LastIndex);
            }
        }
    }

    // A member that catches up may replay moves that are older than its settings. So it waits for the last one.
    private bool ForgetMovedAddresses()
    {
        _progress = _progress.Index == tree.Machine.LastApplied ? _progress : (tree.Machine.LastApplied, clock.RanMs);
        if (_moved.Count == 0 || !(status.CanServe || clock.RanMs - _progress.RanMs > StuckMs))
        {
            return false;
        }

        _moved.ForEach(member => _given.Remove(member));
        _moved.Clear();
        return true;
    }

    // A member that leaves stays linked until its removal is committed, because its vote may be needed for that. If
    // this member waits to be added, or has not reached the entry that adds it, it keeps all links, because the leader
    // that sends it the log may be leaving.
    private void LinkMembers()
    {
        // A list from before this member's tenure is about other holders of the ids.
        if (_ensemble.IsEmpty || _ensemble.TenureOf(options.Id) < raft.Tenure)
        {
            return;
        }

        var peers = new Dictionary<ReplicaId, DnsEndPoint>();
        foreach (EnsembleMember member in _ensemble.Members)
        {
            AddPeer(peers, member);
        }

        var refused = new HashSet<ReplicaId>();
        foreach (EnsembleMember member in _ensemble.Removed)
        {
            if (!IsMember || raft.Configuration.Contains(member.Replica)
                || raft.ConfigurationAt(raft.Log.Commit).IsVoter(member.Replica))
            {
                AddPeer(peers, member);
            }
            else
            {
                refused.Add(member.Replica);
            }
        }

        // The operator may know of members that this one has not heard of yet.
        foreach ((ReplicaId id, DnsEndPoint address) in _given)
        {
            if (!refused.Contains(id))
            {
                peers.TryAdd(id, address);
            }
        }

        // A later holder than the list knows may lead, and is at another address. It can come as a guest.
        foreach (ReplicaId id in peers.Keys.Concat(refused).Where(HasLaterHolder).ToArray())
        {
            peers.Remove(id);
            refused.Remove(id);
        }

        transport!.SetPeers(peers, refused);
    }

    private bool HasLaterHolder(ReplicaId id) => options.PeerMemory?.HeardTenure(id) > _ensemble.TenureOf(id);

    private void AddPeer(Dictionary<ReplicaId, DnsEndPoint> peers, EnsembleMember member)
    {
        if (member.Replica != options.Id)
        {
            // The settings may still have the address of the id's first holder.
            bool isFirst = _ensemble.TenureOf(member.Replica) == 0;
            DnsEndPoint? given = isFirst ? _given.GetValueOrDefault(member.Replica) : null;
            peers.Add(member.Replica, given ?? new(member.Host, member.PeerPort));
        }
    }

    /// <summary>
    /// Takes the next step from the present group to the wanted one, if one is possible now. A leader whose disk holds
    /// up the group, or is too small for it, hands over first. So does one that must rebuild its state.
    /// </summary>
    public void Reconcile()
    {
        if (raft.Leads() && (raft.IsDiskBehind || disks.IsOutgrown || tree.IsHollow))
        {
            HandOverNowAndThen(raft.IsDiskBehind ? static _ => true : disks.TakesEntries);
        }

        EnsembleConfig wanted = tree.Machine.Ensemble;
        if (wanted.IsEmpty || status.IsAlone || !status.Governs || IsChangeUnderWay)
        {
            return;
        }

        QuorumConfig next = NextConfiguration(wanted);
        if (next.Equals(raft.Configuration))
        {
            return;
        }

        if (!next.IsVoter(options.Id) && _handedOverFor != wanted.Version)
        {
            // Only once: if nobody takes over, the group elects another leader after this one has removed itself.
            _handedOverFor = wanted.Version;
            if (HandOver(next.IsVoter))
            {
                return;
            }
        }

        if (raft.ProposeConfiguration(next).IsAccepted)
        {
            raftWork.IsPending = true;
        }
    }

    /// <summary>
    /// Another member serves clients. Their pings wait while this leader replays its log, so that member should lead.
    /// </summary>
    public void HandOverIfReplaying(ReplicaId serving)
    {
        if (!IsReplaying || !raft.HasCommittedInTerm)
        {
            return;
        }

        _awaited = _awaited.Term == raft.Term ? _awaited : (raft.Term, clock.Now.MonotonicMs);
        if (clock.Now.MonotonicMs - _awaited.SinceMs >= ReplayPatienceMs && raft.Configuration.IsVoter(serving))
        {
            HandOverNowAndThen(serving.Equals);
        }
    }

    // The leader refuses writes during each attempt. The pause lets them pass.
    private void HandOverNowAndThen(Func<ReplicaId, bool> mayTakeOver)
    {
        if (clock.Now.MonotonicMs >= _nextHandOverMs)
        {
            _nextHandOverMs = clock.Now.MonotonicMs + (3L * options.Raft.ElectionTicks * options.TickMs);
            HandOver(mayTakeOver);
        }
    }

    private QuorumConfig NextConfiguration(EnsembleConfig wanted)
    {
        QuorumConfig now = raft.Configuration;
        var voters = new List<ReplicaId>();
        var learners = new List<ReplicaId>();
        var joining = new List<ReplicaId>();
        int caughtUp = 0;
        bool allJoined = true;
        foreach (EnsembleMember member in wanted.Members)
        {
            ReplicaId id = member.Replica;
            if (now.Contains(id) && now.TenureOf(id) != wanted.TenureOf(id))
            {
                // The former holder leaves first, so that the leader forgets how far it had come.
                allJoined = false;
                continue;
            }

            if (member.IsObserver)
            {
                learners.Add(id);
            }
            else
            {
                voters.Add(id);
                bool isCaughtUp = _doubted.IsSurelyCaughtUp(id);
                caughtUp += isCaughtUp ? 1 : 0;
                allJoined &= isCaughtUp || now.IsVoter(id);
            }

            if (!now.IsVoter(id))
            {
                joining.Add(id);
            }
        }

        bool ready = allJoined && caughtUp > voters.Count / 2;
        QuorumConfig next = ready
            ? QuorumConfig.Create([.. voters], [.. learners])
            : QuorumConfig.Create(now.Voters, [.. joining]);
        return next.WithTenures(id => now.Contains(id) ? now.TenureOf(id) : wanted.TenureOf(id));
    }

    /// <summary>What the leader knows about a request to change the membership when it proposes it.</summary>
    public CommandOptions LeadersView(ReadOnlySpan<byte> body, ReadOnlySpan<byte> identities)
    {
        if (IsReplaying)
        {
            return CommandOptions.ReconfigUnderWay;
        }

        bool readable = ReconfigRequest.TryRead(body, out ReconfigRequest request);
        if (readable && ReturnsTooEarly(request))
        {
            return CommandOptions.ReconfigUnderWay;
        }

        if (!readable || !tree.Machine.Ensemble.TryChange(
            request, 0, tree.Machine.FeatureLevel, out EnsembleConfig? next))
        {
            return CommandOptions.None;
        }

        // A reconfig is answered before the joint change that it causes, so the next one may meet that change. It
        // counts on the new voters, because it commits after them. But a wrong address could cut off an old voter that
        // the joint change still needs.
        if (raft.Configuration.IsJoint && next.Members.Any(Moves))
        {
            return CommandOptions.ReconfigUnderWay;
        }

        if (!KeepsQuorum(next, raft.IsCaughtUp))
        {
            return CommandOptions.NewConfigLacksQuorum;
        }

        // A lone voter needs no link to decide.
        if (raft.Configuration.Voters.Length > 1 && !KeepsQuorum(next, _doubted.IsSurelyCaughtUp))
        {
            return CommandOptions.ReconfigUnderWay;
        }

        // Requests that will be refused must not hold up an administrator's.
        if (request.IsAllowed(tree.Machine, identities))
        {
            if (HarmsNamespaces(next))
            {
                return CommandOptions.NewConfigLacksQuorum;
            }

            DoubtChanged(next);
        }

        return CommandOptions.None;
    }

    // The next request may come before this one is applied.
    private void DoubtChanged(EnsembleConfig next)
    {
        foreach (EnsembleMember before in tree.Machine.Ensemble.Members.Where(static member => !member.IsObserver))
        {
            if (next.Find(before.Replica) is not { IsObserver: false } after || NeedsNewLink(before, after))
            {
                _doubted.Add(before.Replica, raft.Log.LastIndex.Next);
            }
        }
    }

    // Members dial a new address at once, so a wrong one cuts that member off. An address from the settings is safe,
    // because the links use it already.
    private bool NeedsNewLink(EnsembleMember? before, EnsembleMember after) =>
        before is not null && AddressOf(before) != AddressOf(after)
        && !new DnsEndPoint(after.Host, after.PeerPort).Equals(_given.GetValueOrDefault(after.Replica));

    private bool Moves(EnsembleMember member) =>
        member.Id is >= 1 and <= byte.MaxValue && NeedsNewLink(tree.Machine.Ensemble.Find(member.Replica), member);

    private bool KeepsQuorum(EnsembleConfig next, Func<ReplicaId, bool> follows)
    {
        var now = QuorumConfig.Create(raft.Configuration.Voters);
        (int voters, int added, int kept, int present, int moved, bool waits) = (0, 0, 0, 0, 0, false);
        foreach (EnsembleMember member in next.Members.Where(static member => !member.IsObserver))
        {
            voters++;
            bool hasId = member.Id is >= 1 and <= byte.MaxValue;
            EnsembleMember? before = hasId ? tree.Machine.Ensemble.Find(member.Replica) : null;
            bool isCaughtUp = hasId && follows(member.Replica);
            if (!hasId || !now.IsVoter(member.Replica))
            {
                added++;
                waits |= member == before && !isCaughtUp;
                continue;
            }

            bool moves = now.Voters.Length > 1 && NeedsNewLink(before, member);
            kept++;
            moved += moves && raft.IsCaughtUp(member.Replica) ? 1 : 0;
            present += isCaughtUp && !moves ? 1 : 0;
        }

        // New voters count as present, because the group waits for them. But until they come, the old voters decide.
        // These must keep a majority if some of them move, or if some leave while an earlier change still waits.
        int wanted = tree.Machine.Ensemble.Members.Count(member => !member.IsObserver && now.IsVoter(member.Replica));
        bool needsOldMajority = moved > 0 || (waits && kept < wanted);
        return added + present > voters / 2 && (!needsOldMajority || present > now.Voters.Length / 2);
    }

    /// <summary>
    /// Hands leadership to the voter that is closest to catching up. Until it has caught up, no write is accepted.
    /// Returns false if nobody can take over.
    /// </summary>
    public bool HandOver(Func<ReplicaId, bool> mayTakeOver)
    {
        ReplicaId successor = ReplicaId.None;
        foreach (ReplicaId voter in raft.Configuration.Voters)
        {
            bool can = voter != options.Id && mayTakeOver(voter) && raft.IsCaughtUp(voter);
            if (can && (successor == ReplicaId.None || raft.MatchOf(voter) > raft.MatchOf(successor)))
            {
                successor = voter;
            }
        }

        raftWork.IsPending = true;
        return successor != ReplicaId.None && raft.TransferLeadership(successor);
    }

    /// <summary>Hands leadership to a voter that an operator has chosen.</summary>
    /// <param name="member">The requested id.</param>
    public TransferVerdict HandOverTo(int member)
    {
        ReplicaId target = member is > 0 and <= byte.MaxValue ? new ReplicaId((byte)member) : ReplicaId.None;
        return !raft.Leads() ? TransferVerdict.NotLeader
            : target == options.Id ? TransferVerdict.LeadsAlready
            : !raft.Configuration.IsVoter(target) ? TransferVerdict.NoVoter
            : HandOver(voter => voter == target) ? TransferVerdict.Begun
            : TransferVerdict.Behind;
    }

    private static (string Host, ushort Port) AddressOf(EnsembleMember member) => (member.Host, member.PeerPort);
}
