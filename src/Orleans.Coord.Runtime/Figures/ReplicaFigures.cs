using System.Diagnostics;
using System.Text;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Admin;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tcp;
using Orleans.Coord.Tree;
using static Orleans.Coord.Gateway.FigureKind;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>The figures of a replica and its group, with or without a leader. Read in one of its turns.</summary>
internal static class ReplicaFigures
{
    /// <summary>The state of the group, as this member sees it.</summary>
    public static IEnumerable<Figure> OfGroup(Replica replica, GroupWatch watch)
    {
        RaftNode raft = replica.Raft;
        long now = replica.Now.MonotonicMs;
        long stuckMs = (long)watch.Commits.Stuck(Stopwatch.GetTimestamp()).TotalMilliseconds;
        List<Figure> figures =
        [
            new("quorum_size", Gauge, "Voters of the group.", raft.Configuration.Voters.Length),
            new("looking_count", Counter, "Times that this member stood for election.", watch.Candidacies),
            new("commit_count", Counter, "Entries committed.", watch.Commits.Count),
            new(
                "proposal_count", Counter, "Entries that this member has proposed as the leader.",
                watch.Commits.Proposals),
            new("stale_sessions_expired", Counter, "Sessions that expired.", watch.Expiries.Count),
            new(
                "coord_has_leader", Gauge, "1 if this member knows a leader, else 0.",
                Bit(raft.Leader != ReplicaId.None)),
            new("coord_is_leader", Gauge, "1 if this member leads, else 0.", Bit(raft.Role == RaftRole.Leader)),
            new("coord_is_serving", Gauge, "1 if clients can read and write here, else 0.", Bit(replica.CanServe)),
            new("coord_is_voter", Gauge, "1 if this member votes, else 0.", Bit(replica.IsVoter)),
            new("coord_leader_id", Gauge, "The leader's id, or 0 without a leader.", raft.Leader.Value),
            new("coord_term", Gauge, "Term of the consensus.", raft.Term.Value),
            new(
                "coord_leader_changes", Counter, "Changes of the leader or the term.",
                watch.LeaderChanges),
            new("coord_leader_losses", Counter, "Times that the leader was lost.", watch.LeaderLosses),
            Figure.Duration("coord_leaderless_ms", "Time without a leader until now.", watch.LeaderlessForMs(now)),
            new("coord_log_last_index", Gauge, "Newest entry of the log.", raft.Log.LastIndex.Value),
            new("coord_commit_index", Gauge, "Newest entry that is committed.", raft.Log.Commit.Value),
            new("coord_applied_index", Gauge, "Newest entry that is applied.", replica.Machine.LastApplied),
            Figure.Duration("coord_commit_stuck_ms", "Time since the last commit, while entries wait.", stuckMs),
            new("coord_feature_level", Gauge, "Feature level of the group.", replica.Machine.FeatureLevel),
            new(
                "coord_digest_agreed_zxid", Gauge, "Newest zxid at which a majority had the same state as this member.",
                replica.DigestAgreedIndex),
            new(
                "coord_writes_stopped", Gauge, "1 if writes are stopped because no state has a majority.",
                Bit(replica.WritesStopped is not null)),
            new(
                "coord_disk_low", Gauge, "1 if the disk is nearly full and writes are refused.",
                Bit(replica.IsDiskLow)),
            new(
                "coord_tree_full", Gauge, "1 if the tree fills its memory and writes are refused.",
                Bit(replica.IsTreeFull)),
            new("coord_tree_bytes", Gauge, "Memory of the tree.", replica.Machine.MemoryBytes),
            new("coord_tree_max_bytes", Gauge, "Memory above which the tree is full.", replica.MaxTreeBytes),
            new(
                "coord_group_full", Gauge, "1 if no majority has room on its disks and in memory.",
                Bit(replica.IsGroupFull)),
            new(
                "coord_disk_hung", Gauge, "1 if the disk has finished no write for 5 s, although one waits.",
                Bit(replica.HungDisks.IsOwnHung)),
            new(
                "coord_old_copy", Gauge, "1 if another member has refused this one's data as an old copy.",
                Bit(replica.PeerMemory is PeerMemory { RefusedBy.Count: > 0 })),
        ];
        AddMembers(figures, replica, watch);
        if (raft.Role == RaftRole.Leader && !replica.IsAlone)
        {
            AddLeaders(figures, replica, watch);
        }

        return figures;
    }

    /// <summary>How many ids are left; nothing for a silo that runs alone.</summary>
    /// <param name="machine">The tree.</param>
    /// <param name="areChosen">Whether the group chooses the ids of new members. Only then can they return.</param>
    public static IEnumerable<Figure> OfIds(CoordStateMachine machine, bool areChosen)
    {
        EnsembleConfig listed = machine.Ensemble;
        int spent = areChosen && machine.FeatureLevel >= FeatureLevels.IdsReturn ? 0 : listed.Removed.Count;
        int left = byte.MaxValue - listed.Members.Count - spent;
        return listed.IsEmpty ? [] : [new("coord_ids_left", Gauge, "Ids that new members can still get.", left)];
    }

    /// <summary>The times of the newest election, as its winner has measured them.</summary>
    public static IEnumerable<Figure> OfElection(ElectionReport? newest) =>
        (newest?.Times ?? []).Where(static one => one.Time is not null).Select(static one => Figure.Duration(
            "coord_last_election_ms", "Duration of the newest election, by part.",
            one.Time!.Value.TotalMilliseconds) with
        {
            Label = ("part", one.Name),
        });

    /// <summary>The replica's counters.</summary>
    public static IEnumerable<Figure> OfWork(
        Replica replica, ReplicaPump pump, GroupWatch watch, ServiceMeters service)
    {
        ReplicaCounters counters = replica.Counters;
        return
        [
            new("auth_failed_count", Counter, "Logins refused.", counters.RefusedLogins),
            new("watch_bytes", Counter, "Bytes of watch events sent to clients.", counters.EventBytes),
            new("learner_proposal_received_count", Counter, "Entries received from a leader.", service.Received),
            new(
                "learner_commit_received_count", Counter, "Entries that a leader reported as committed.",
                service.CommitsReceived),
            new("snap_count", Counter, "Snapshots installed from the leader.", watch.Snapshots.Installed),
            new("snapshot_error_count", Counter, "Snapshots that failed for lack of room.", watch.Snapshots.Failures),
            new("coord_snapshots", Counter, "Snapshots taken.", watch.Snapshots.Taken),
            new(
                "coord_untrue_peer_messages", Counter, "Impossible messages from other members.",
                replica.UntrueMessages),
            new(
                "coord_ignored_guest_messages", Counter, "Messages from senders that no known member has vouched for.",
                replica.Counters.IgnoredGuestMessages),
            new(
                "coord_dropped_peer_messages", Counter, "Messages from other members dropped because too many waited.",
                pump.PeerEnvelopesDropped),
            new("coord_vote_awaited", Gauge, "1 while the silo's start waits until it votes.", Bit(pump.AwaitsVote)),
            new("coord_slow_requests", Counter, "Requests slower than `Coord:SlowRequestMs`.", pump.SlowRequests),
            new("coord_audit_lost_lines", Counter, "Lines missing in the audit log.", pump.LostAuditLines),
            new("coord_long_turns", Counter, "Turns of more than 50 ms.", pump.Turns.Long),
            Figure.Duration("coord_longest_turn_ms", "The longest turn.", pump.Turns.LongestMs),
            Refusal("replies", "Replies refused because they were too large.", counters.RefusedReplies),
            Refusal("watches", "Watches refused because of a limit.", counters.RefusedWatches),
            Refusal("identities", "Identities refused because of a connection's limit.", counters.RefusedIdentities),
            Refusal("sessions", "Sessions refused because of a limit.", counters.RefusedSessions),
            Refusal(
                "attaches", "Connect requests with an unknown session or a wrong password.",
                counters.RefusedAttaches),
            Refusal("commands", "Writes refused because they were too large for the log.", counters.RefusedCommands),
            Refusal("writes", "Writes refused because of a limit, a full tree or a low disk.", counters.RefusedWrites),
            new("coord_request_pauses", Counter, "Requests that continued in a later turn.", counters.Pauses),
            new(
                "coord_write_slowdowns", Counter, "Times that writes slowed down for a member that could not follow.",
                counters.Slowdowns),
            new(
                "coord_request_faults", Counter, "Requests that failed because of a bug or a forged write.",
                counters.Faults),
            new(
                "coord_quota_refused_writes", Counter, "Writes refused because of a hard quota.",
                replica.Machine.QuotaRefusals),
            new(
                "coord_quota_soft_exceeded_writes", Counter, "Writes that exceeded a soft quota.",
                replica.Machine.QuotaWarnings),
        ];
    }

    /// <summary>What the quotas allow and what is used, for each znode below the root that has any.</summary>
    public static IEnumerable<Figure> OfQuotas(IEnumerable<QuotaReport> quotas)
    {
        long bytes = 0;
        foreach (IGrouping<string, QuotaReport> space in
            quotas.GroupBy(static one => one.Space).OrderBy(static space => space.Key.Length))
        {
            bytes += ReplicaListings.SizeOf(Encoding.UTF8.GetBytes(space.Key));
            if (bytes > CoordLimits.MaxQuotaLabelBytes)
            {
                yield break;
            }

            // Clients write these numbers, so their sum may be too large for a long.
            Figure Of(string key, string help, Func<QuotaReport, double> value) => new(
                key + "_per_namespace", Gauge, help, space.Sum(value))
            {
                Label = ("key", space.Key),
            };
            yield return Of("quota_count_limit", "Znodes that the quotas allow.", static one => one.CountLimit);
            yield return Of("quota_bytes_limit", "Bytes that the quotas allow.", static one => one.BytesLimit);
            yield return Of("quota_count_usage", "Znodes below quotas.", static one => one.Count);
            yield return Of("quota_bytes_usage", "Bytes below quotas.", static one => one.Bytes);
        }
    }

    /// <summary>What the silo's grains have refused.</summary>
    public static Figure OfGrains(long refusals) =>
        Refusal("grain_calls", "Calls and connections of Orleans clients that a limit has refused or ended.", refusals);

    /// <summary>Whether the silo is in its Orleans cluster; nothing if that is not known.</summary>
    public static IEnumerable<Figure> OfCluster(bool? isJoined) => isJoined is null ? []
        : [new("coord_orleans_joined", Gauge, "1 if the silo is in its Orleans cluster.", isJoined.Value ? 1 : 0)];

    /// <summary>Counts dropped messages, both on sockets and between grains.</summary>
    public static Figure Dropped(long envelopes) => new(
        "coord_peer_messages_dropped", Counter, "Messages or batches dropped for lack of room or of a socket.",
        envelopes);

    /// <summary>The counters of the links to the other members.</summary>
    public static IEnumerable<Figure> OfLinks(PeerCounters counters) =>
    [
        new("coord_peer_messages_sent", Counter, "Messages sent to other members.", counters.EnvelopesSent.Value),
        new(
            "coord_peer_messages_received", Counter, "Messages received from other members.",
            counters.EnvelopesReceived.Value),
        Dropped(counters.EnvelopesDropped.Value),
        new("coord_peer_sent_bytes", Counter, "Bytes written to links.", counters.BytesSent.Value),
        new("coord_peer_received_bytes", Counter, "Bytes read from links.", counters.BytesReceived.Value),
        new("coord_peer_writes", Counter, "Socket writes on links.", counters.SocketWrites.Value),
        new("coord_peer_reads", Counter, "Socket reads on links.", counters.SocketReads.Value),
        new("coord_peer_heartbeats_sent", Counter, "Heartbeats on idle links.", counters.HeartbeatsSent.Value),
        new(
            "coord_peer_connections_refused", Counter, "Connections refused on the port for members.",
            counters.ConnectionsRefused.Value),
        new(
            "coord_peer_connections_malformed", Counter, "Links closed because of invalid or missing input.",
            counters.ConnectionsMalformed.Value),
        new(
            "coord_peer_messages_untrue", Counter, "Links closed because of an impossible message.",
            counters.MessagesUntrue.Value),
    ];

    // What every member knows about the others.
    private static void AddMembers(List<Figure> figures, Replica replica, GroupWatch watch)
    {
        QuorumConfig group = replica.Raft.Configuration;
        int diverged = 0;
        foreach (ReplicaId id in (ReplicaId[])[.. group.Voters, .. group.Learners])
        {
            if (id == replica.Raft.Id)
            {
                continue;
            }

            void Add(string key, string help, double value) => figures.Add(new(key, Gauge, help, value)
            {
                Label = ("member", id.ToString()),
            });
            if (watch.IsLinkedTo?.Invoke(id) is { } isLinked)
            {
                Add("coord_member_linked", "1 if this member can reach the other one, else 0.", Bit(isLinked));
            }

            Add("coord_member_voter", "1 if another member votes, else 0.", Bit(group.Voters.Contains(id)));
            Add("coord_member_disk_hung", "1 if another member's disk hangs.", Bit(replica.HungDisks.IsHung(id)));
            Add(
                "coord_member_old_copy", "1 if this member has refused another one's data as an old copy.",
                Bit(replica.PeerMemory is PeerMemory memory && memory.IsOldCopy(id)));
            (long index, bool isSame) = replica.CompareWith(id) ?? (0, true);
            Add(
                "coord_member_feature_level", "Highest feature level of another member, 0 if it is not known yet.",
                replica.FeatureLevelOf(id));
            Add(
                "coord_member_compared_zxid", "Newest zxid at which this member's state was compared with the other "
                    + "one's, 0 before that.",
                index);
            Add("coord_member_diverged", "1 if the two states differed, else 0.", Bit(!isSame));
            diverged += Bit(!isSame);
        }

        figures.Add(new("digest_mismatches_count", Gauge, "Members whose state differs from this one's.", diverged));
    }

    // ZooKeeper's figures that only a leader has, and how far the others are.
    private static void AddLeaders(List<Figure> figures, Replica replica, GroupWatch watch)
    {
        RaftNode raft = replica.Raft;
        ReplicaId[] voters = [.. raft.Configuration.Voters.ToArray().Where(id => id != raft.Id)];
        ReplicaId[] learners = raft.Configuration.Learners.ToArray();
        bool Joins(ReplicaId id) => replica.Machine.Ensemble.Find(id) is { IsObserver: false };
        ReplicaCounters counters = replica.Counters;
        long ledMs = watch.LeaderForMs(replica.Now.MonotonicMs) ?? 0;
        int followers = voters.Count(raft.IsCaughtUp);
        int joiners = learners.Count(id => Joins(id) && raft.IsCaughtUp(id));
        int observers = learners.Count(id => !Joins(id) && raft.IsCaughtUp(id));
        figures.AddRange(
        [
            new("leader_uptime", Gauge, "Time since this member became the leader, milliseconds.", ledMs),
            new("learners", Gauge, "Members that follow this leader.", followers + joiners + observers),
            new("synced_followers", Gauge, "Voters that are up to date with this leader.", followers),
            new("synced_observers", Gauge, "Observers that are up to date with this leader.", observers),
            new("synced_non_voting_followers", Gauge, "Joining members that are up to date.", joiners),
            new("pending_syncs", Gauge, "Barriers that wait.", replica.PendingBarriers),
            new(
                "last_proposal_size", Gauge, "Bytes of the newest proposal, -1 before the first.",
                counters.LastProposalBytes),
            new(
                "max_proposal_size", Gauge, "Bytes of the largest proposal, -1 before the first.",
                counters.MaxProposalBytes),
            new(
                "min_proposal_size", Gauge, "Bytes of the smallest proposal, -1 before the first.",
                counters.MinProposalBytes),
        ]);
        foreach (ReplicaId id in voters.Concat(learners))
        {
            (string, string) label = ("member", id.ToString());

            // A new leader knows nothing about a member's log until that member has answered.
            if (raft.MatchOf(id).Value is > 0 and var match
                && Diagnostics.Zxids.Lag(raft.Log.LastIndex.Value, match) is { } lag)
            {
                figures.Add(new(
                    "coord_member_lag", Gauge,
                    "Entries by which a member is behind this leader. Absent while that is unknown.", lag)
                {
                    Label = label,
                });
            }

            figures.Add(new(
                "coord_member_synced", Gauge, "1 if a member is up to date with this leader.", Bit(raft.IsCaughtUp(id)))
            {
                Label = label,
            });
        }
    }

    private static Figure Refusal(string what, string help, long count) =>
        new("coord_refused_" + what, Counter, help, count);

    private static int Bit(bool value) => value ? 1 : 0;
}
