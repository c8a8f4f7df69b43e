namespace Orleans.Coord.Gateway;

/// <summary>
/// The one judgement of a server's health. A silo applies it to its own metrics, and gives the result to probes, to
/// Prometheus, to the dashboard and to the command line. The command line applies it only to servers that cannot judge
/// themselves, such as ZooKeeper. Callers without a login can read the texts, so they name no path, address or size.
/// </summary>
/// <param name="state">The server's role, <c>looking</c>, <c>read-only</c> or <see cref="Silent"/>.</param>
/// <param name="metrics">Its metrics, by their keys in <c>mntr</c> without <c>zk_</c>. Any may be missing.</param>
/// <param name="now">The time, for the ends of certificates.</param>
internal sealed partial class Health(string? state, IReadOnlyDictionary<string, double> metrics, DateTimeOffset now)
{
    /// <summary>The state of a silo whose replica does not answer.</summary>
    public const string Silent = "silent";

    /// <summary>A certificate's last days are a warning. Tools that renew certificates act before them.</summary>
    public const int CertificateDays = 14;

    /// <summary>The use of an authority that is trusted beside others. Perhaps nobody depends on it any more.</summary>
    public const string OtherAuthority = "other_authority";

    // Longer than an election or a slow sync takes.
    private const int StuckMs = 3000;
    private const int SlowMs = 100;
    private const int ManyWaiting = 1000;
    private const int BackupGraceMs = 15 * 60_000;
    private const double DescriptorsUsed = 0.85;

    // With three new disks a week, these last for five months.
    private const int FewIds = 64;

    // The first requests and syncs are slow, because files are new and code is not compiled yet.
    private const int EnoughSyncs = 100;
    private const int EnoughRequests = 1000;

    private const string StartTheOthers =
        "Start the members that are down, and check the network between them: a majority must reach each other.";

    private const string MendOldCopies =
        "Put the newest directory back, or replace that member. If all members were put back to disk snapshots, stop "
        + "them, and run `coord recover --accept-rollback --data FOLDER` on each.";

    private static readonly Rule[] _rules =
    [
        new("serving", Readiness.Ends, static one => one.Serving()),
        new("database", Readiness.Ends, static one => one.Database()),
        new("writes_stopped", Readiness.Ends, static one => one.WritesStopped()),
        new("commit_stuck", Readiness.Ends, static one => one.CommitStuck()),
        new("disk_low", Readiness.EndsForSpace, static one => one.DiskLow()),
        new("tree_full", Readiness.EndsForSpace, static one => one.TreeFull()),
        new("member_down", Readiness.Stays, static one => one.MembersDown()),
        new("disk_hung", Readiness.Stays, static one => one.DisksHung()),
        new("member_behind", Readiness.Stays, static one => one.MembersBehind()),
        new("member_diverged", Readiness.Stays, static one => one.MembersDiverged()),
        new("namespace_down", Readiness.Stays, static one => one.NamespacesDown()),
        new("namespace_degraded", Readiness.Stays, static one => one.NamespacesDegraded()),
        new(HealthReport.OldReportsCheck, Readiness.Stays, static one => one.NamespacesNotReported()),
        new("namespaces_starting", Readiness.Waits, static one => one.NamespacesStarting()),
        new("vote_awaited", Readiness.Waits, static one => one.VoteAwaited()),
        new("ids_short", Readiness.Stays, static one => [.. one.IdsShort(), .. one.NamespaceIdsShort()]),
        new("certificate", Readiness.Stays, static one => one.Certificates()),
        new("disk_filling", Readiness.Stays, static one => one.DiskFilling()),
        new("disk_slow", Readiness.Stays, static one => one.DiskSlow()),
        new("backup_old", Readiness.Stays, static one => one.BackupOld()),
        new("overload", Readiness.Stays, static one => one.Overload()),
        new("descriptors", Readiness.Stays, static one => one.Descriptors()),
        new("outside_cluster", Readiness.Stays, static one => one.OutsideCluster()),
        new("faults", Readiness.Stays, static one => one.Faults()),
    ];

    // Only what is wrong with this member ends its readiness. What all members see alike, such as a dead voter, would
    // take them all out of a load balancer.
    private enum Readiness
    {
        Stays,
        Ends,
        EndsForSpace,

        // The member serves, but a rollout must not go on yet.
        Waits,
    }

    /// <summary>The names of all checks.</summary>
    public static IEnumerable<string> Checks => _rules.Select(static rule => rule.Name);

    // Such a member links to nobody, so it cannot tell which of the others run.
    private bool IsOldCopy => state is "looking" or "read-only" && Of("coord_old_copy") > 0;

    /// <summary>What a value of the label <c>use</c> of a certificate's metric stands for.</summary>
    public static string CertificateName(string use) => use switch
    {
        "clients_authority" => "the certificate of the authority for clients",
        "members_authority" => "the certificate of the authority for members",
        OtherAuthority => "the certificate of one of several trusted authorities",
        _ => $"the certificate for {use}",
    };

    /// <summary>What is wrong, the worst first; empty if all is well.</summary>
    public List<HealthProblem> Problems() =>
    [
        .. from rule in _rules
           from found in rule.Find(this)
           orderby found.Severity descending
           select new HealthProblem(rule.Name, found.Severity, found.What, found.Advice),
    ];

    /// <summary>Why clients should use another member; null if they can use this one.</summary>
    /// <param name="excludesSpace">
    /// Whether to stay ready while no member accepts writes for lack of space. Clients must reach one to delete znodes.
    /// </param>
    public string? WhyNotReady(bool excludesSpace) => _rules
        .Where(rule => rule.Readiness is Readiness.Ends or Readiness.Waits
            || (rule.Readiness == Readiness.EndsForSpace && !(excludesSpace && Of("coord_group_full") > 0)))
        .SelectMany(rule => rule.Find(this)).Select(static found => found.What).FirstOrDefault();

    /// <summary>Whether a check's failure is a reason for which a server refuses writes.</summary>
    public static bool RefusesWrites(string check) => Array.Exists(
        _rules, rule => rule.Name == check && rule.Readiness is Readiness.Ends or Readiness.EndsForSpace);

    /// <summary>The first of some problems for which a server refuses writes; null if none is such.</summary>
    public static string? WhyRefused(IEnumerable<HealthProblem> problems) =>
        problems.FirstOrDefault(static one => RefusesWrites(one.Check))?.Text;

    private Found[] Serving() => state switch
    {
        Silent => [Bad("not serving: the replica does not answer", "Restart the silo if that lasts.")],
        _ when IsOldCopy => [Bad("not serving: another member refuses its data as an old copy", MendOldCopies)],
        "looking" or "read-only" when Labels("coord_member_old_copy", 1).Any() =>
            [Bad("no leader: this member refuses the data of others as old copies", MendOldCopies)],
        "looking" => [Bad("not serving: there is no leader, or this member has not caught up with it", StartTheOthers)],
        "read-only" => [Bad("read-only: this member has no leader", StartTheOthers)],
        _ => [],
    };

    private Found[] Database() => If(Of("coord_storage_answering") == 0, Bad(
        "the database that has the log does not answer: writes wait for it",
        "Check the database, and the network to it."));

    private Found[] WritesStopped() => If(Of("coord_writes_stopped") > 0, Bad(
        "writes are stopped: the members' states differ, and none has a majority",
        "Delete nothing. The silo's log says what to do."));

    private Found[] CommitStuck() => If(Of("coord_commit_stuck_ms") >= StuckMs, Bad(
        $"writes do not go through: nothing was committed for {(long?)Of("coord_commit_stuck_ms") / 1000} s",
        "Check the disks of the members, and the network between them."));

    private Found[] DiskLow() => Of("coord_disk_low") > 0
        ? [Bad("the disk is nearly full: writes other than deletes are refused", "Free some space, or enlarge it.")]
        : If(Of("coord_group_full") > 0 && Of("coord_tree_full") == 0, Bad(
            "the disks of too many other members are nearly full: writes other than deletes are refused",
            "Free some space on them, or enlarge them."));

    private Found[] TreeFull() => If(Of("coord_tree_full") > 0, Bad(
        "the tree fills its memory: writes other than deletes are refused",
        "Delete znodes, or give all members more memory (Coord:MemoryBytes, Coord:MaxTreeBytes)."));

    // Members that talk through grains have no links to look at. Then only the leader can tell who is missing.
    private IEnumerable<Found> MembersDown() =>
        from id in Labels("coord_member_linked", 0).Concat(
            Labels("coord_member_synced", 0).Where(id => Of("coord_member_linked_" + id) is null))
        where !IsOldCopy
        select Of("coord_member_old_copy_" + id) > 0
            ? AboutMember(id, "is refused, because its data are an old copy", MendOldCopies)
            : AboutMember(
                id, Of("coord_member_linked_" + id) is null ? "does not follow the leader" : "cannot be reached",
                "Check whether it runs, and the network to it. Replace it if its machine is gone.");

    // A voter that stores nothing is as good as down, although it answers.
    private IEnumerable<Found> DisksHung() =>
    [
        .. If(Of("coord_disk_hung") > 0, Bad(
            "the disk hangs: this member stores no write",
            "Check the disk. Stop no other voter until it works, or until this member is replaced.")),
        .. Labels("coord_member_disk_hung", 1).Select(id => AboutMember(
            id, "stores no write, because its disk hangs",
            "Check its disk. Stop no other voter until it works, or until that member is replaced.")),
    ];

    private Found AboutMember(string id, string what, string advice) => Of("coord_member_voter_" + id) != 0
        ? Bad($"member {id}, a voter, {what}", advice)
        : Of("coord_member_namespaces_" + id) > 0 ? Warning($"member {id}, a voter of namespaces, {what}", advice)
        : Warning($"member {id}, which does not vote, {what}", advice);

    private IEnumerable<Found> MembersBehind() =>
        from id in Labels("coord_member_synced", 0)
        where Of("coord_member_linked_" + id) > 0 && Of("coord_member_disk_hung_" + id) is null or 0
        select Warning($"member {id} is behind the leader", "It catches up by itself, unless its disk is too slow.");

    private IEnumerable<Found> MembersDiverged() => Labels("coord_member_diverged", 1).Select(
        static id => Bad($"member {id} has a different state than this one", "Read the logs of both now."));

    private Found[] VoteAwaited() => If(Of("coord_vote_awaited") > 0, Warning(
        "this member is new, and does not vote yet", "Wait for that before you stop the next silo."));

    private Found[] IdsShort() => If(Of("coord_ids_left") < FewIds, Warning(
        $"{Of("coord_ids_left")} ids are left for new members, and each replaced member uses one",
        "docs/service/members.md, \"Ids\", says what to do before they run out."));

    private IEnumerable<Found> Certificates() =>
        from use in Labels("coord_certificate_end")
        let days = (Of("coord_certificate_end_" + use) - now.ToUnixTimeSeconds()) / 86_400
        where days < CertificateDays
        select new Found(
            days <= 0 && use != OtherAuthority ? Severity.Bad : Severity.Warning,
            $"{CertificateName(use)} {(days <= 0 ? "has expired" : $"expires within {(int?)days + 1} days")}",
            use == OtherAuthority ? "Renew it, or remove it from its file if nobody uses it." : "Replace its file.");

    private Found[] DiskFilling() => If(
        Of("coord_disk_low") == 0
            && Of("coord_disk_free_bytes") < 4 * (Of("coord_disk_reserve_bytes") + Of("coord_snapshot_bytes")),
        Warning("the disk has little room left", "Free some space, or enlarge it, before writes are refused."));

    private Found[] DiskSlow() => If(Of("cnt_fsynctime") >= EnoughSyncs && Of("p99_fsynctime") > SlowMs, Warning(
        $"the disk is slow: 1 % of the log's syncs take more than {SlowMs} ms",
        "Writes wait for these syncs. Use a faster disk for the log, or a separate one."));

    private Found[] BackupOld() => If(
        Of("coord_backup_age_ms") > (Of("coord_backup_interval_ms") ?? 0) + BackupGraceMs,
        Warning("the backup is more than 15 minutes overdue", "Event 452 in the members' logs says why."));

    private Found[] Overload() =>
    [
        .. If(Of("outstanding_requests") > ManyWaiting, Warning(
            $"more than {ManyWaiting} requests wait",
            "The disk or the processor is too slow for the load. `coord top` shows whether it recovers.")),
        .. If(Of("packets_received") >= EnoughRequests && Of("avg_latency") > SlowMs, Warning(
            $"requests take more than {SlowMs} ms on average",
            "The usual reason is slow storage. Give a log on a disk a disk of its own, or check the store's load.")),
    ];

    private Found[] Descriptors() => If(
        Of("max_file_descriptor_count") is > 0 and var most
            && Of("open_file_descriptor_count") > most * DescriptorsUsed,
        Warning("few file descriptors are left", "Raise the limit (ulimit -n) before connections are refused."));

    private Found[] OutsideCluster() => If(Of("coord_orleans_joined") == 0, Warning(
        "the silo is not in its Orleans cluster, so Orleans clients cannot use it",
        "If that lasts, read its log, and open Orleans' port between the silos. Of a name with both kinds of address, "
        + "Orleans takes the IPv4 one: if a firewall drops that, set Coord:SiloAddress to each silo's IPv6 address."));

    private Found[] Faults() => If(Of("coord_request_faults") > 0 || Of("coord_connection_faults") > 0, Warning(
        "a request or a connection has failed because of a bug in the silo",
        "Please report it, with events 114 and 118 from the log."));

    // A comparison with a missing metric is false, so a check that lacks its metrics passes.
    private double? Of(string key) => metrics.TryGetValue(key, out double value) ? value : null;

    // In mntr a label's value follows the metric's key.
    private IEnumerable<string> Labels(string key, double? value = null) =>
        from metric in metrics
        where metric.Key.StartsWith(key + "_", StringComparison.Ordinal) && metric.Value == (value ?? metric.Value)
        orderby metric.Key.Length, metric.Key
        select metric.Key[(key.Length + 1)..];

    private static Found[] If(bool isSo, Found found) => isSo ? [found] : [];

    private static Found Bad(string what, string advice) => new(Severity.Bad, what, advice);

    private static Found Warning(string what, string advice) => new(Severity.Warning, what, advice);

    private sealed record Rule(string Name, Readiness Readiness, Func<Health, IEnumerable<Found>> Find);

    private sealed record Found(Severity Severity, string What, string Advice);
}
