using System.Text.RegularExpressions;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>What an operator sees of an ensemble whose leader and whose quorum come and go.</summary>
public sealed class EnsembleFiguresTests
{
    [Fact]
    public async Task A_leader_reports_as_ZooKeepers_does_and_conf_knows_the_members()
    {
        // So that the figures of backups are there.
        await using var ensemble = new TestEnsemble(3, ("Backup:To", "/nowhere"));
        await ensemble.StartAndServeAsync();
        int leader = 0;
        await Eventually.TrueAsync(
            async () =>
            {
                // On a busy machine another member may lead meanwhile.
                leader = await ensemble.LeaderAsync();
                return (await ensemble.MonitorAsync(leader)).GetValueOrDefault("zk_synced_followers") == "2";
            },
            "two followers to be up to date");
        Dictionary<string, string> figures = await ensemble.MonitorAsync(leader);
        Assert.Equal(("2", "0", "0", "3", "0"), (
            figures["zk_learners"], figures["zk_synced_observers"], figures["zk_synced_non_voting_followers"],
            figures["zk_quorum_size"], figures["zk_pending_syncs"]));
        Assert.Equal("leading - broadcast", figures["zk_peer_state"]);
        Assert.True(long.Parse(figures["zk_leader_uptime"]) > 0);
        Assert.True(long.Parse(figures["zk_max_proposal_size"]) >= long.Parse(figures["zk_min_proposal_size"]));
        Assert.True(long.Parse(figures["zk_coord_peer_messages_sent"]) > 0, "what the links count is read");
        Assert.True(long.Parse(figures["zk_cnt_fsynctime"]) > 0);
        Assert.True(long.Parse(figures["zk_cnt_quorum_ack_latency"]) > 0);
        Assert.True(long.Parse(figures["zk_cnt_coord_apply_time"]) > 0);
        int follower = leader == 1 ? 2 : 1;
        Dictionary<string, string> others = await ensemble.MonitorAsync(follower);
        Assert.Equal("following - broadcast", others["zk_peer_state"]);
        Assert.False(others.ContainsKey("zk_synced_followers"));
        string conf = (await ensemble.AskAsync(follower, "conf")).ReplaceLineEndings("\n");
        Assert.Contains($"\nserverId={follower}\nelectionPort=", conf, StringComparison.Ordinal);
        Assert.Matches(
            @"\npeerType=0\nmembership: \n(server\.[123]=127\.0\.0\.1:.*:participant;.*\n){3}version=", conf);
        Assert.Equal(0, await ensemble.FigureAsync(leader, $"coord_member_lag{{member=\"{follower}\"}}"));
        Assert.Equal(1, await ensemble.FigureAsync(follower, "coord_has_leader"));
        await CompareWithPageAsync(ensemble, leader);
    }

    // Made by: COORD_UPDATE_FIGURES=1 dotnet test tests/Orleans.Coord.SiloHost.Tests --filter EnsembleFiguresTests
    private static async Task CompareWithPageAsync(TestEnsemble ensemble, int leader)
    {
        const string Begin = "<!-- figures -->\n";
        const string End = "<!-- end of figures -->\n";
        string text = (await ensemble.GetAsync(leader, "/metrics")).Text;
        IEnumerable<string> rows = Regex.Matches(text, @"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)$", RegexOptions.Multiline)
            .Select(one => (Name: one.Groups[1].Value, Help: one.Groups[2].Value, Type: one.Groups[3].Value))
            .OrderBy(one => one.Name.StartsWith("coord_", StringComparison.Ordinal))
            .ThenBy(one => one.Name, StringComparer.Ordinal)
            .Select(one => $"| `{one.Name}` | {one.Type} | {one.Help} |\n");
        string path = Path.Combine(Checkout.Root, "docs", "service", "monitoring.md");
        string page = await File.ReadAllTextAsync(path);
        int begin = page.IndexOf(Begin, StringComparison.Ordinal) + Begin.Length;
        string made = page[..begin] + "| Name | Type | What it is |\n|---|---|---|\n" + string.Concat(rows)
            + page[page.IndexOf(End, StringComparison.Ordinal)..];
        if (Environment.GetEnvironmentVariable("COORD_UPDATE_FIGURES") == "1")
        {
            await File.WriteAllTextAsync(path, made);
        }

        Assert.Equal(made, page);
    }

    [Fact]
    public async Task Without_a_quorum_figures_go_on_readiness_ends_and_the_log_says_who_is_missing()
    {
        await using var ensemble = new TestEnsemble(3);
        await ensemble.StartAndServeAsync();
        int leader = await ensemble.LeaderAsync();
        int[] others = [.. Enumerable.Range(1, 3).Where(id => id != leader)];
        Assert.Equal((200, "ok\n"), await ensemble.GetAsync(leader, "/readyz"));
        Assert.Single(
            await ensemble.ToldAsync(leader, 300), text => text.Contains("leads term", StringComparison.Ordinal));
        await ensemble.ToldAsync(others[0], 301);
        await ensemble.StopAsync(others[0]);
        await ensemble.StopAsync(others[1]);
        await Eventually.TrueAsync(
            async () => (await ensemble.GetAsync(leader, "/readyz")).Status == 503, "the one left not to be ready");
        Assert.Equal(0, await ensemble.FigureAsync(leader, "coord_has_leader"));
        Assert.Equal(3, await ensemble.FigureAsync(leader, "quorum_size"));
        Assert.NotNull(await ensemble.FigureAsync(leader, "znode_count"));
        string lost = Assert.Single(await ensemble.ToldAsync(leader, 303));
        Assert.Contains("not linked: " + string.Join(", ", others), lost, StringComparison.Ordinal);
        Assert.Matches(
            new Regex($"no leader for [0-9]+ s.*not linked: {others[0]}, {others[1]}.*voters 1, 2, 3"),
            (await ensemble.ToldAsync(leader, 304))[0]);
        ensemble.Start(others);
        await Eventually.TrueAsync(
            async () => (await ensemble.GetAsync(leader, "/readyz")).Status == 200, "all to be well again");
        Assert.True(await ensemble.FigureAsync(leader, "coord_leader_losses_total") >= 1);
        Assert.True(await ensemble.FigureAsync(leader, "coord_leaderless_seconds") == 0);
    }

    [Fact]
    public async Task Metrics_have_each_name_once_and_leave_up_to_Prometheus()
    {
        await using var ensemble = new TestEnsemble(1);
        await ensemble.StartAndServeAsync();
        string text = (await ensemble.GetAsync(1, "/metrics")).Text;
        Assert.Contains("\nznode_count ", text, StringComparison.Ordinal);
        Assert.DoesNotContain("\nzk_", text, StringComparison.Ordinal);
        Assert.DoesNotContain("\nup ", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_leader_that_hands_over_is_not_told_as_lost()
    {
        await using var ensemble = new TestEnsemble(3);
        await ensemble.StartAndServeAsync();
        int leader = await ensemble.LeaderAsync();
        int other = leader == 1 ? 2 : 1;
        await ensemble.StopAsync(leader);
        string news = (await ensemble.ToldAsync(other, 306))[^1];
        Assert.Contains($"Member {leader} gave up leadership", news, StringComparison.Ordinal);
        Assert.DoesNotContain(
            ensemble.Told(other, 302), text => text.Contains($"member {leader},", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_silo_alone_reports_its_disk_and_its_snapshots()
    {
        await using var ensemble = new TestEnsemble(1, ("FourLetterWords", "*"));
        await ensemble.StartAndServeAsync();
        Dictionary<string, string> figures = await ensemble.MonitorAsync(1);
        Assert.Equal("standalone", figures["zk_server_state"]);
        Assert.False(figures.ContainsKey("zk_peer_state"));
        Assert.Contains("\nserverId=0\n", (await ensemble.AskAsync(1, "conf")).ReplaceLineEndings("\n"));
        long log = Directory.EnumerateFiles(ensemble.FolderOf(1), "log-*").Sum(file => new FileInfo(file).Length);
        long empty = new FileInfo(Assert.Single(Directory.GetFiles(ensemble.FolderOf(1), "snapshot-*"))).Length;
        Assert.Equal($"datadir_size: {empty}\nlogdir_size: {log}\n", await ensemble.AskAsync(1, "dirs"));
        Assert.True(await ensemble.FigureAsync(1, "coord_disk_free_bytes") > 0);
        Assert.NotNull(await ensemble.FigureAsync(1, "coord_snapshot_age_seconds"));
        Assert.Empty(ensemble.Told(1, 300));
    }
}
