using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Looks at the replica after each of its turns. Counts changes and logs them for the operator: who leads, and who is a
/// member. Only the replica's turns use it.
/// </summary>
/// <param name="logger">Receives the changes.</param>
/// <param name="meters">Receives the times.</param>
internal sealed class GroupWatch(ILogger logger, SiloMeters meters)
{
    private const int FirstReminderMs = 5_000;
    private const int LongestReminderMs = 300_000;

    private const string OldCopyAdvice =
        "Members refuse each other's data as old copies. Put the newest directories back. If all members were put back "
        + "to disk snapshots, stop them, and run `coord recover --accept-rollback --data FOLDER` on each";

    private const string FoundingAdvice =
        "This member has no data. A new group begins only when all its first members run with empty directories, so "
        + "start them all. If they all run and wait, and the group has never served, stop them, empty their "
        + "directories, and start them again. If the group has run before, mount this member's disk, or start the "
        + "members that have data";

    private const string AllVotesAdvice =
        "After `coord recover --accept-rollback`, the first election needs every voter. Run that command on each, and "
        + "start them all. If one is gone for good, stop the others and delete their files ROLLBACK-*";

    private bool _hasLooked;
    private bool _hasServed;
    private bool _wasVoter;
    private ReplicaId _leader;
    private Term _term;
    private RaftRole _role;
    private bool _toldStopped;
    private bool _toldFull;
    private long _leaderSinceMs;
    private long _leaderlessSinceMs;
    private long _nextReminderMs;
    private int _reminderMs;
    private EnsembleConfig _members = EnsembleConfig.None;

    /// <summary>Whether an envelope for a member could be sent right now; null if this is not known.</summary>
    public Func<ReplicaId, bool?>? IsLinkedTo { get; set; }

    /// <summary>How many times a new leader was found, including the same one in a new term.</summary>
    public long LeaderChanges { get; private set; }

    /// <summary>How many times a leader was lost.</summary>
    public long LeaderLosses { get; private set; }

    /// <summary>How many times this member stood for election, or asked whether it could.</summary>
    public long Candidacies { get; private set; }

    /// <summary>Counts expired sessions.</summary>
    public ExpiryWatch Expiries { get; } = new(logger);

    /// <summary>Counts this member's snapshots.</summary>
    public SnapshotWatch Snapshots { get; } = new(logger, meters);

    /// <summary>Counts and measures the commits.</summary>
    public CommitMeter Commits { get; } = new(meters.Commit);

    /// <summary>How long the leader has led; null without one.</summary>
    public long? LeaderForMs(long nowMs) => _leader == ReplicaId.None ? null : nowMs - _leaderSinceMs;

    /// <summary>How long there has been no leader; 0 with one.</summary>
    public long LeaderlessForMs(long nowMs) => _leader == ReplicaId.None ? nowMs - _leaderlessSinceMs : 0;

    /// <summary>Looks at the replica after a turn.</summary>
    /// <param name="replica">The replica after the turn.</param>
    /// <param name="begun">When the turn began, in ticks of <see cref="Stopwatch"/>.</param>
    public void AfterTurn(Replica replica, long begun)
    {
        long nowMs = replica.Now.MonotonicMs;
        RaftNode raft = replica.Raft;
        if (!_hasLooked)
        {
            _hasLooked = true;
            _leaderlessSinceMs = nowMs;
            _nextReminderMs = nowMs + (_reminderMs = FirstReminderMs);
        }

        if (!_hasServed)
        {
            // What the log replays is history, not news.
            _hasServed = replica.CanServe || replica.IsReadOnly;
            _members = replica.Machine.Ensemble;
            _wasVoter = replica.IsVoter;
            Expiries.Begin(replica.Counters.Expiries);
        }

        Commits.AfterTurn(raft, begun, Stopwatch.GetTimestamp());
        if (raft.Role != _role)
        {
            bool stood = _role is RaftRole.Candidate or RaftRole.PreCandidate;
            Candidacies += !stood && raft.Role is RaftRole.Candidate or RaftRole.PreCandidate ? 1 : 0;
        }

        if (raft.Leader != _leader || (raft.Term != _term && raft.Leader != ReplicaId.None))
        {
            LeaderMoved(replica, nowMs);
        }

        (_role, _term) = (raft.Role, raft.Term);
        if (_leader == ReplicaId.None && nowMs >= _nextReminderMs && !replica.IsRemoved)
        {
            Remind(replica, nowMs);
        }

        if (!ReferenceEquals(_members, replica.Machine.Ensemble))
        {
            MembersChanged(replica.Machine.Ensemble);
        }

        if (_wasVoter != replica.IsVoter)
        {
            _wasVoter = replica.IsVoter;
            SiloLog.Votes(logger, raft.Id, _wasVoter ? "votes" : "no longer votes");
        }

        if (!_toldStopped && replica.WritesStopped is { } stopped)
        {
            _toldStopped = true;
            SiloLog.WritesStopped(logger, stopped);
        }

        if (_toldFull != replica.IsTreeFull)
        {
            _toldFull = !_toldFull;
            LogTreeSize(replica.Machine);
        }

        Expiries.AfterTurn(replica.Counters.Expiries, nowMs);
        Snapshots.AfterTurn(replica.OwnSnapshot, begun);
    }

    private void LogTreeSize(CoordStateMachine machine)
    {
        if (_toldFull)
        {
            SiloLog.TreeFull(logger, machine.MemoryBytes >> 20);
        }
        else
        {
            SiloLog.TreeHasRoom(logger);
        }
    }

    private void LeaderMoved(Replica replica, long nowMs)
    {
        RaftNode raft = replica.Raft;
        (ReplicaId before, _leader) = (_leader, raft.Leader);
        bool tell = !replica.IsAlone;
        if (_leader == ReplicaId.None)
        {
            LeaderLosses++;
            _leaderlessSinceMs = nowMs;
            _nextReminderMs = nowMs + (_reminderMs = FirstReminderMs);
            if (tell && raft.Term > _term && raft.HandedOver == raft.Term)
            {
                SiloLog.HandedOver(logger, before, _term, nowMs - _leaderSinceMs);
            }
            else if (tell && before == raft.Id)
            {
                (string linked, string notLinked, string advice) = Links(raft);
                SiloLog.StoppedLeading(logger, before, _term, linked, notLinked, advice);
            }
            else if (tell)
            {
                SiloLog.LeaderLost(logger, before, _term, nowMs - _leaderSinceMs);
            }

            return;
        }

        LeaderChanges++;
        long without = before == ReplicaId.None ? nowMs - _leaderlessSinceMs : 0;
        meters.Election.Add(without * (Stopwatch.Frequency / 1000));
        _leaderSinceMs = nowMs;
        if (tell && _leader == raft.Id)
        {
            SiloLog.Leads(logger, _leader, raft.Term, without);
        }
        else if (tell)
        {
            SiloLog.Follows(logger, _leader, raft.Term, without);
        }
    }

    private void Remind(Replica replica, long nowMs)
    {
        _reminderMs = Math.Min(2 * _reminderMs, LongestReminderMs);
        _nextReminderMs = nowMs + _reminderMs;
        RaftNode raft = replica.Raft;
        if (replica.IsMember)
        {
            (string linked, string notLinked, string advice) = Links(raft);
            bool hasOldCopy = replica.PeerMemory is PeerMemory memory
                && (memory.RefusedBy.Count > 0 || raft.Configuration.Voters.ToArray().Any(memory.IsOldCopy));
            advice = hasOldCopy ? OldCopyAdvice : advice;
            if (replica.NeedsAllVotes)
            {
                advice = replica.PeerMemory?.RolledBackTo is null ? FoundingAdvice : AllVotesAdvice;
            }

            if (hasOldCopy && replica.PeerMemory is PeerMemory { RefusedBy: [] } own
                && raft.Configuration.Voters.ToArray().All(id => id == raft.Id || own.IsOldCopy(id)))
            {
                own.NoteNewest(raft.Log.LastIndex);
            }

            SiloLog.NoQuorum(
                logger, raft.Id, (nowMs - _leaderlessSinceMs) / 1000, linked, notLinked,
                string.Join(", ", raft.Configuration.Voters.ToArray()), advice);
        }
        else
        {
            SiloLog.NotAdded(logger, raft.Id, (nowMs - _leaderlessSinceMs) / 1000);
        }
    }

    // The other voters, with a link and without. Each is asked only once, because links change all the time.
    private (string Linked, string NotLinked, string Advice) Links(RaftNode raft)
    {
        ILookup<bool?, ReplicaId> links = raft.Configuration.Voters.ToArray().Where(id => id != raft.Id)
            .ToLookup(id => IsLinkedTo?.Invoke(id));
        // A link counts as up until it has been silent for seconds, which is longer than a leader waits.
        string advice = links.Contains(false)
            ? "Start the voters that are not linked, or check the network and the ports to them"
            : "No link is known to be down, so the other voters are paused or overloaded, or the network has only just "
                + "failed. Check their machines and their logs";
        return (Text(true), Text(false), advice);

        string Text(bool linked) =>
            links.Contains(linked) ? string.Join(", ", links[linked]) : links.Contains(null) ? "unknown" : "none";
    }

    private void MembersChanged(EnsembleConfig now)
    {
        foreach (EnsembleMember member in now.Members)
        {
            EnsembleMember? before = _members.Members.FirstOrDefault(one => one.Id == member.Id);
            if (before is null)
            {
                SiloLog.MemberAdded(logger, member.Id, member.ToString());
            }
            else if (before != member)
            {
                SiloLog.MemberChanged(logger, member.Id, member.ToString());
            }
        }

        foreach (EnsembleMember member in _members.Members.Where(one => now.Members.All(other => other.Id != one.Id)))
        {
            SiloLog.MemberRemoved(logger, member.Id, member.ToString());
        }

        _members = now;
    }
}
