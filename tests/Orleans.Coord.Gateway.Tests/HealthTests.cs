using System.Net;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The word, the probes, the metric and the admin command give one judgement.</summary>
public sealed class HealthTests
{
    [Theory]
    [InlineData("coord_tree_full=0 coord_member_linked_2=1 coord_member_synced_2=1", null, 0, 200, 200)]
    [InlineData("coord_storage_answering=0", "database", 2, 503, 503)]
    [InlineData("coord_writes_stopped=1", "writes_stopped", 2, 503, 503)]
    [InlineData("coord_commit_stuck_ms=2999", null, 0, 200, 200)]
    [InlineData("coord_commit_stuck_ms=3000 coord_group_full=1", "commit_stuck", 2, 503, 503)]
    [InlineData("coord_disk_low=1 coord_group_full=0", "disk_low", 2, 503, 503)]
    [InlineData("coord_disk_low=1 coord_group_full=1", "disk_low", 2, 503, 200)]
    [InlineData("coord_disk_low=0 coord_tree_full=0 coord_group_full=1", "disk_low", 2, 503, 200)]
    [InlineData("coord_tree_full=1 coord_group_full=1", "tree_full", 2, 503, 200)]
    [InlineData("coord_member_linked_2=0 coord_member_voter_2=1 coord_member_synced_2=0", "member_down", 2, 200, 200)]
    [InlineData("coord_member_linked_2=0 coord_member_voter_2=0", "member_down", 1, 200, 200)]
    [InlineData("coord_member_synced_2=0 coord_member_voter_2=1", "member_down", 2, 200, 200)]
    [InlineData("coord_member_linked_2=1 coord_member_synced_2=0", "member_behind", 1, 200, 200)]
    [InlineData("coord_namespace_state_a=0 coord_namespace_state_b=1 coord_namespaces_awaited=0", null, 0, 200, 200)]
    [InlineData("coord_namespace_state_a=2", "namespace_degraded", 2, 200, 200)]
    [InlineData("coord_namespace_state_a=3 coord_namespace_state_b.0=3", "namespace_down", 2, 200, 200)]
    [InlineData("coord_namespace_state_a=4", "namespaces_unknown", 2, 200, 200)]
    [InlineData("coord_namespaces_awaited=1", "namespaces_starting", 1, 503, 503)]
    [InlineData("coord_vote_awaited=1", "vote_awaited", 1, 503, 503)]
    [InlineData("coord_ids_left=64 coord_namespace_ids_left_a=64", null, 0, 200, 200)]
    [InlineData("coord_ids_left=63", "ids_short", 1, 200, 200)]
    [InlineData("coord_namespace_ids_left_a=200 coord_namespace_ids_left_b=0", "ids_short", 1, 200, 200)]
    [InlineData("coord_disk_hung=1", "disk_hung", 2, 200, 200)]
    [InlineData(
        "coord_member_linked_2=1 coord_member_synced_2=0 coord_member_disk_hung_2=1", "disk_hung", 2, 200, 200)]
    [InlineData("coord_member_disk_hung_2=1 coord_member_voter_2=0", "disk_hung", 1, 200, 200)]
    [InlineData("coord_old_copy=1 coord_member_linked_2=1 coord_member_old_copy_2=1", null, 0, 200, 200)]
    [InlineData("coord_certificate_end_members_authority=1000", "certificate", 2, 200, 200)]
    [InlineData("coord_certificate_end_other_authority=1000", "certificate", 1, 200, 200)]
    [InlineData("coord_member_diverged_2=1", "member_diverged", 2, 200, 200)]
    [InlineData("coord_certificate_end_clients=1000", "certificate", 2, 200, 200)]
    [InlineData("coord_backup_age_ms=3600000 coord_backup_interval_ms=60000", "backup_old", 1, 200, 200)]
    [InlineData("coord_backup_age_ms=3600000 coord_backup_interval_ms=86400000", null, 0, 200, 200)]
    [InlineData(
        "coord_disk_low=0 coord_disk_free_bytes=7 coord_disk_reserve_bytes=1 coord_snapshot_bytes=1", "disk_filling", 1,
        200, 200)]
    public async Task All_say_the_same_and_only_a_members_own_failure_takes_it_out_of_service(
        string metrics, string? check, int severity, int ready, int readyForDeletes)
    {
        Figure[] figures =
        [
            .. metrics.Split(' ').Select(one => one.Split('='))
                .Select(pair => new Figure(pair[0], FigureKind.Gauge, "Made up.", double.Parse(pair[1]))),
        ];
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { AdminEndPoint = new(IPAddress.Loopback, 0), FourLetterWords = [] },
            new FakeReport { Statistics = FakeReport.Sample with { Figures = figures } });
        using var http = new HttpClient { BaseAddress = new Uri($"http://{gateway.Server.AdminEndPoint}") };

        HealthReport report = HealthReport.TryParse(await gateway.AskAsync("hlth"))!;
        Assert.Equal(
            check is null ? [] : [(check, (Severity)severity)],
            report.Problems.Select(one => (one.Check, one.Severity)));
        Assert.Equal(report.Problems, HealthReport.TryParse((await GetAsync("/commands/health")).Text)!.Problems);
        Assert.Contains(
            $"coord_health{{check=\"{check ?? "serving"}\"}} {severity}\n", (await GetAsync("/metrics")).Text);
        Assert.Equal(severity == 2 ? (503, report.Problems[0].What + "\n") : (200, "ok\n"), await GetAsync("/healthz"));
        Assert.Equal(ready, (await GetAsync("/readyz")).Status);
        Assert.Equal(readyForDeletes, (await GetAsync("/readyz?exclude=space")).Status);

        async Task<(int Status, string Text)> GetAsync(string path)
        {
            using HttpResponseMessage answer = await http.GetAsync(new Uri(path, UriKind.Relative));
            return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("This ZooKeeper instance is not currently serving requests\n")]
    [InlineData("""{"problems":[null],"state":"leader","zxid":"0x1"}""")]
    [InlineData("""{"problems":[],"state":"leader","zxid":"many"}""")]
    public void Another_answer_is_no_report(string text) => Assert.Null(HealthReport.TryParse(text));
}
