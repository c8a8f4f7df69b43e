using Orleans.Coord.Gateway;
using Spectre.Console;

namespace Orleans.Coord.Cli.Tests;

/// <summary>What servers say, and what stands out in it.</summary>
public sealed class StatusTests
{
    private const string Srvr = """
        Zookeeper version: 3.9.3-orleans.coord.0.1.0, built on 2026-11-29 01:24 UTC
        Latency min/avg/max: 0/1.5/12
        Received: 120
        Sent: 119
        Connections: 3
        Outstanding: 0
        Zxid: 0x1f
        Mode: leader
        Node count: 42

        """;

    private static readonly ServerAddress _server = new("a", 2181);

    [Fact]
    public void The_words_of_a_silo_are_read()
    {
        ServerStatus status = ServerStatus.Parse(_server, Srvr, "zk_approximate_data_size\t44\nzk_uptime\t5351\n");

        Assert.Equal("leader", status.Role);
        Assert.Equal("coord 0.1.0", status.Version);
        Assert.Equal(31, status.Zxid);
        Assert.Equal((1.5, 12d), status.LatencyMs);
        Assert.Equal(3, status.Connections);
        Assert.Equal(42, status.Znodes);
        Assert.Equal(44, status.Figure("approximate_data_size"));
        Assert.Empty(StatusChecks.Find([status]));
    }

    [Theory]
    [InlineData(MemberState.CatchingUp, "Coord:ElectionTimeoutMs")]
    [InlineData("unreachable", "Coord:Join=true")]
    public void A_new_member_gets_advice_that_fits_its_state(string state, string setting) =>
        Assert.Contains(setting, new MemberState(null!, state, null).Advice, StringComparison.Ordinal);

    [Fact]
    public void ZooKeepers_version_is_short() =>
        Assert.Equal("3.8.0", ServerStatus.Parse(
            _server, "Zookeeper version: 3.8.0-6-1+deb12, built on 2022-02-25 08:49 UTC\n", null).Version);

    [Fact]
    public void Mntr_alone_tells_most()
    {
        ServerStatus status = ServerStatus.Parse(_server, null, "zk_server_state\tfollower\nzk_znode_count\t7\n");

        Assert.Equal("follower", status.Role);
        Assert.Equal(7, status.Znodes);
        Assert.False(status.IsSilent);
    }

    [Fact]
    public void A_server_without_words_is_unknown_and_no_failure()
    {
        Finding finding = Assert.Single(StatusChecks.Find([ServerStatus.Parse(_server, null, null)]));

        Assert.Equal(Severity.Warning, finding.Severity);
        Assert.Contains("4lw.commands.whitelist", finding.Advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("leader", "leader", "both lead")]
    [InlineData("follower", "follower", "None of these servers is the leader")]
    [InlineData("standalone", "standalone", "are separate servers")]
    public void Roles_that_do_not_go_together_stand_out(string one, string two, string words) =>
        Assert.Contains(
            StatusChecks.Find([Role(one), Role(two)]),
            finding => finding.What.Contains(words, StringComparison.Ordinal) && finding.Advice.Length > 0);

    [Fact]
    public void A_full_disk_and_a_lost_quorum_are_failures()
    {
        ServerStatus full = ServerStatus.Parse(_server, Srvr, "zk_coord_disk_low\t1\n");
        ServerStatus lost = ServerStatus.Parse(
            _server, "This ZooKeeper instance is not currently serving requests\n", null);

        Assert.Contains(StatusChecks.Find([full]), finding => finding.Severity == Severity.Bad);
        Assert.Contains(
            StatusChecks.Find([lost]), finding => finding.What.Contains("no leader", StringComparison.Ordinal));
        Assert.Equal(ExitCode.Failed, StatusCommand.CodeOf([full], StatusChecks.Find([full])));
    }

    [Theory]
    [InlineData("zk_cnt_fsynctime\t100\nzk_p99_fsynctime\t250\n", "a:2181: the disk is slow")]
    [InlineData("zk_coord_certificate_end_clients\t1000\n", "a:2181: the certificate for clients has expired")]
    public void A_slow_disk_and_an_expired_certificate_stand_out(string figures, string words) =>
        Assert.Contains(words, Assert.Single(StatusChecks.Find([ServerStatus.Parse(_server, Srvr, figures)])).What);

    [Fact]
    public void The_screen_names_servers_roles_and_what_to_do()
    {
        var writer = new StringWriter { NewLine = "\n" };
        var terminal = new Terminal { Out = writer, Error = writer };
        ServerStatus dead = new(new("b", 1)) { Problem = "refuses connections" };
        ServerStatus[] servers = [ServerStatus.Parse(_server, Srvr, null), dead];

        terminal.Rich().Write(StatusScreen.Compose(servers, null, StatusChecks.Find(servers), int.MaxValue));

        string text = writer.ToString();
        Assert.Contains("a:2181", text, StringComparison.Ordinal);
        Assert.Contains("leader", text, StringComparison.Ordinal);
        Assert.Contains("refuses connections", text, StringComparison.Ordinal);
        Assert.Contains("Check whether that silo runs", text, StringComparison.Ordinal);
        Assert.DoesNotContain('\e', text);
    }

    [Fact]
    public void What_a_narrow_terminal_has_no_room_for_is_left_out_the_least_important_first()
    {
        var writer = new StringWriter { NewLine = "\n" };
        ServerStatus[] servers = [ServerStatus.Parse(_server, Srvr, null)];

        new Terminal { Out = writer, Error = writer }.Rich().Write(StatusScreen.Compose(servers, null, [], width: 60));

        string[] lines = writer.ToString().Split('\n');
        Assert.All(lines, line => Assert.InRange(line.Length, 0, 60));
        Assert.StartsWith("SERVER  ROLE", lines[0], StringComparison.Ordinal);
        Assert.DoesNotContain("VERSION", lines[0], StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_tells_of_the_ensemble_and_of_members_that_nobody_has_named()
    {
        ServerStatus leader = ServerStatus.Parse(
            _server, Srvr, "zk_leader_uptime\t65000\nzk_coord_term\t7\nzk_quorum_size\t3\nzk_coord_member_synced_2\t1\n"
                + "zk_coord_member_synced_3\t0\nzk_coord_disk_free_bytes\t1073741824\n");

        Assert.Equal(
            "a:2181 leads for 1 min 5 s, term 7, voters 3, 1 GiB free on the fullest disk",
            StatusScreen.Summary([leader]));
        Assert.Equal(
            "a:2181: member 3, a voter, does not follow the leader.", Assert.Single(StatusChecks.Find([leader])).What);
    }

    [Theory]
    [InlineData(1_000, 1_000, 50, 0)]
    [InlineData(1_040, 1_000, 50, 0)]
    [InlineData(4_050, 1_000, 50, 3_000)]
    [InlineData(500, 1_000, 50, -500)]
    public void A_clock_is_off_by_what_the_call_does_not_explain(long stamp, long before, int took, double skew) =>
        Assert.Equal(skew, Examination.Skew(
            stamp, DateTimeOffset.FromUnixTimeMilliseconds(before), TimeSpan.FromMilliseconds(took)));

    [Theory]
    [InlineData(-1, "Bad")]
    [InlineData(10, "Warning")]
    [InlineData(90, "Good")]
    public void Certificates_near_their_end_stand_out(int days, string severity)
    {
        var now = new DateTime(2026, 11, 29, 0, 0, 0, DateTimeKind.Local);

        Assert.Equal(severity, CertificateCheck.Judge("It", now.AddDays(days), now).Severity.ToString());
    }

    private static ServerStatus Role(string role) => ServerStatus.Parse(_server, $"Mode: {role}\n", null);
}
