using System.Formats.Tar;
using System.Text;
using System.Text.Json;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Cli.Tests;

/// <summary>Commands against members that run in this process.</summary>
public sealed class RunningServersTests : IDisposable
{
    private readonly CommandLineProbe _coord = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-cli-").FullName;

    // Commands and clients have as long as a busy machine needs.
    private readonly Action<CoordClientOptions> _patient =
        static options => options.ConnectTimeout = options.OperationTimeout = Eventually.Patience;

    private string Said => _coord.Out.ToString() + _coord.Error;

    [Fact]
    public async Task Leadership_goes_to_the_member_that_is_named_and_no_write_is_lost()
    {
        await using CoordTestCluster cluster = await CoordTestCluster.StartAsync(
            configure: options => options.Settings["SuperDigest"] = SuperDigestOf("super:secret"));
        await using CoordClient client = await cluster.ConnectAsync(_patient);
        CoordTestServer leader = await cluster.GetLeaderAsync();
        int next = (IndexOf(cluster, leader) + 1) % cluster.Members.Count;
        _coord.Environment["COORD_SERVERS"] = cluster.ConnectionString;

        Assert.Equal(ExitCode.Denied, await RunAsync("member", "transfer", $"{next + 1}"));

        _coord.Environment["COORD_AUTH"] = "super:secret";
        Task<CreatedZnode>[] writes = [.. Enumerable.Range(0, 100).Select(i => client.CreateAsync($"/{i}"))];
        int code = await RunAsync("member", "transfer", $"{next + 1}");
        Assert.True(code == ExitCode.Ok, Said);
        Assert.Contains($"member {next + 1} leads", Said, StringComparison.Ordinal);
        await Task.WhenAll(writes);
        Assert.Equal(ExitCode.Failed, await RunAsync("member", "transfer", "9"));
    }

    [Fact]
    public async Task The_super_user_ends_a_session_through_any_member()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync(
            options => options.Settings["SuperDigest"] = SuperDigestOf("super:secret"));
        await using CoordClient client = await server.ConnectAsync(_patient);
        await client.CreateAsync("/mine", mode: CreateMode.Ephemeral);
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        string[] line = ["sessions", $"0x{client.SessionId:x}", "--end", "--yes"];

        Assert.Equal(ExitCode.Denied, await RunAsync(line));
        Assert.Contains("--auth super:PASSWORD", Said, StringComparison.Ordinal);

        _coord.Environment["COORD_AUTH"] = "super:secret";
        Assert.True(await RunAsync(line) == ExitCode.Ok, Said);
        Assert.Equal(SessionState.Expired, await client.WaitForStateAsync(SessionState.Expired));
        Assert.Equal(ExitCode.Failed, await RunAsync(line));
        Assert.Contains("knows session", Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Too_long_a_list_of_sessions_says_so_and_hides_no_lock()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        await using var held = await new CoordLock(client, "/locks/hidden").AcquireAsync();
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        Assert.True(await RunAsync("sessions") == ExitCode.Ok, Said);
        Assert.DoesNotContain("MaxReportBytes", Said, StringComparison.Ordinal);

        // Each of these bytes counts for six.
        string name = new('%', 10_000);
        await Task.WhenAll(
            Enumerable.Range(0, 300).Select(i => client.CreateAsync($"/{i}{name}", mode: CreateMode.Ephemeral)));
        Assert.True(await RunAsync("sessions") == ExitCode.Ok, Said);
        Assert.Contains("MaxReportBytes", Said, StringComparison.Ordinal);
        _coord.Out.GetStringBuilder().Clear();
        Assert.True(await RunAsync("locks") == ExitCode.Ok, Said);
        Assert.Contains("/locks/hidden", Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_are_listed_with_how_each_is()
    {
        await using CoordTestCluster cluster = await CoordTestCluster.StartAsync();
        _coord.Environment["COORD_SERVERS"] = cluster.ConnectionString;
        Assert.True(await RunAsync("member", "list", "--json") == ExitCode.Ok, Said);
        using JsonDocument answer = JsonDocument.Parse(_coord.Out.ToString());
        Assert.Equal(
            [1, 2, 3],
            answer.RootElement.GetProperty("members").EnumerateArray().Select(one => one.GetProperty("id").GetInt32()));
    }

    [Fact]
    public async Task Who_holds_a_lock_is_shown_without_a_quorum_too()
    {
        await using CoordTestCluster cluster = await CoordTestCluster.StartAsync();
        await using CoordClient client = await cluster.Members[2].ConnectAsync(_patient);
        await new CoordLock(client, "/locks/invoices", new() { Identifier = "billing-1" }).AcquireAsync();
        await Task.WhenAll(cluster.Members[0].StopAsync(), cluster.Members[1].StopAsync());
        _coord.Environment["COORD_SERVERS"] = cluster.ConnectionString;

        Assert.True(await RunAsync("locks") == ExitCode.Ok, Said);
        Assert.Contains("/locks/invoices", _coord.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains("billing-1", _coord.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains("no quorum", _coord.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(ExitCode.Unreachable, await _coord.RunAsync("create", "/new", "--timeout", "1s"));
        Assert.Equal(ExitCode.Failed, await RunAsync("status"));
    }

    [Fact]
    public async Task Jobs_are_shown_with_their_last_and_next_run()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        await new CoordValue(client, "/scheduled-jobs/junk").SetAsync("[1]"u8.ToArray());
        await new CoordValue(client, "/scheduled-jobs/Report").SetAsync(Encoding.UTF8.GetBytes("""
            {"schedule":"0 3 * * *","timeZone":"UTC","after":"2020-06-15T03:00:00+00:00",
            "next":"2031-06-15T03:00:00+00:00","last":{"attempt":2,
            "runner":"web-1:7","startedAt":"2030-06-15T03:00:00+00:00","outcome":"retrying","error":"full\u001b[2J"}}
            """));
        await new CoordLock(client, "/scheduled-jobs/Report/runners").AcquireAsync();
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;

        Assert.True(await RunAsync("jobs") == ExitCode.Ok, Said);
        Assert.Matches(
            @"Report\s+0 3 \* \* \* UTC\s+2030-06.*retrying \(attempt 2\)\s+web-1:7\s+2031-06.*\s1\s+full \[2J", Said);
        Assert.Contains("/scheduled-jobs/junk does not hold the state of a job", Said, StringComparison.Ordinal);
        _coord.Out.GetStringBuilder().Clear();
        Assert.True(await RunAsync("jobs", "--json") == ExitCode.Ok, Said);
        using JsonDocument answer = JsonDocument.Parse(_coord.Out.ToString());
        Assert.Equal("retrying", Assert.Single(answer.RootElement.EnumerateArray()).GetProperty("outcome").GetString());
    }

    [Fact]
    public async Task A_job_by_key_has_one_row_and_each_key_can_be_steered()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordDataSource source = server.CreateDataSource(_patient);
        await source.Current.EnsurePathAsync("/scheduled-jobs/Invoice/keys");
        await source.CreateGroup("/scheduled-jobs/#hosts").JoinAsync("one", "Invoice"u8.ToArray());
        var jobs = new Client.Hosting.CoordJobs(source);
        await jobs.ScheduleAsync("Invoice", "acme/eu", "@yearly", "Europe/Berlin");
        await jobs.ScheduleAsync("Invoice", "globex", "@yearly");
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;

        Assert.True(await RunAsync("jobs", "--pause", "Invoice", "--job-key", "acme/eu") == ExitCode.Ok, Said);
        Assert.True(await RunAsync("jobs") == ExitCode.Ok, Said);
        Assert.Matches(@"Invoice\s+2\s+0\s+0\s+1\s+[\d-]+ [\d:]+ [+-]\d\d:\d\d\s+1", Said);
        Assert.True(await RunAsync("jobs", "--keys", "Invoice") == ExitCode.Ok, Said);
        Assert.Matches(@"acme/eu\s+@yearly Europe/Berlin.*paused by", Said);
        Assert.Equal(ExitCode.Failed, await RunAsync("jobs", "--run", "Invoice"));
        Assert.Contains("Name one with --job-key", Said, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Failed, await RunAsync("jobs", "--history", "Invoice", "--job-key", "nobody"));
        Assert.Equal(ExitCode.Usage, await RunAsync("jobs", "--history", "Invoice", "--job-key", new('k', 2000)));
    }

    [Fact]
    public async Task Records_from_the_future_fail_the_command_until_they_are_rewound()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        await new CoordValue(client, "/scheduled-jobs/Invoice/keys/acme").SetAsync("""
            {"schedule":"@daily","timeZone":"UTC","after":"2999-01-01T00:00:00Z","next":"2999-01-02T00:00:00Z"}
            """u8.ToArray());
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        Assert.Equal(ExitCode.Failed, await RunAsync("jobs"));
        Assert.Contains("coord jobs --rewind Invoice", Said, StringComparison.Ordinal);
        Assert.True(await RunAsync("jobs", "--rewind", "Invoice") == ExitCode.Ok, Said);
        Assert.DoesNotContain("2999", (await client.GetAsync("/scheduled-jobs/Invoice/keys/acme")).GetText());
    }

    [Fact]
    public async Task Singletons_and_processes_are_shown_and_a_key_can_be_paused()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordDataSource source = server.CreateDataSource(_patient);
        await source.Current.EnsurePathAsync("/coord-singletons/poller/keys/acme");
        await source.CreateGroup("/coord-singletons/#hosts/plain").JoinAsync("a", "poller\nimporter%2F0"u8.ToArray());
        await source.CreateElection("/coord-singletons/importer/states/0/lock", "Shop on web-1, pid 7").CampaignAsync();
        await source.CreateValue("/coord-singletons/poller/status/acme").SetAsync("""
            {"isFailing":true,"error":{"text":"IOException: gone\u001b[2J","at":"2020-01-01T00:00:00Z"}}
            """u8.ToArray());
        await source.CreateGroup("/coord-processes").JoinAsync("a", """
            {"name":"Shop on web-1, pid 7","jobs":[],"singletons":["poller"],
            "leaders":[{"service":"Feed","path":"/feed","leads":true}]}
            """u8.ToArray());
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;

        Assert.Equal(ExitCode.Failed, await RunAsync("singletons"));
        Assert.Matches(@"importer\s+running\s+Shop on web-1, pid 7(?s:.*)poller\s+1\s+0\s+1\s+0\s+1", Said);
        Assert.Contains("The singleton poller/acme fails: IOException: gone [2J.", Said, StringComparison.Ordinal);
        Assert.True(await RunAsync("singletons", "--pause", "poller", "--singleton-key", "acme") == ExitCode.Ok, Said);
        Assert.True(await RunAsync("singletons", "--pause", "importer") == ExitCode.Ok, Said);
        Assert.True((await new Client.Hosting.CoordSingletons(source).GetAsync("importer"))!.IsPaused);
        Assert.True(await RunAsync("singletons", "--keys", "poller") == ExitCode.Ok, Said);
        Assert.Matches(@"poller/acme\s+paused by.*IOException: gone", Said);
        Assert.True(await RunAsync("singletons", "--processes") == ExitCode.Ok, Said);
        Assert.Matches(@"Shop on web-1, pid 7\s+active\s+0\s+1\s+Feed", Said);

        Assert.Equal(ExitCode.Failed, await RunAsync("singletons", "--resume", "poller"));
        Assert.Equal(ExitCode.Failed, await RunAsync("singletons", "--pause", "poller", "--singleton-key", "nobody"));
        Assert.Equal(ExitCode.Failed, await RunAsync("singletons", "--pause", "pollr"));
        Assert.Equal(ExitCode.Usage, await RunAsync("singletons", "--singleton-key", "acme"));
    }

    [Fact]
    public async Task A_failed_or_overdue_job_fails_the_command_and_a_job_can_be_steered()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        var state = new CoordValue(client, "/shop/scheduled-jobs/Report");
        await state.SetAsync("""
            {"schedule":"@daily","timeZone":"UTC","after":"2020-01-01T00:00:00Z","next":"2020-01-02T00:00:00Z"}
            """u8.ToArray());
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        Assert.Equal(ExitCode.Failed, await RunAsync("jobs", "/shop"));
        Assert.Contains("The job Report is overdue: no host has it.", Said, StringComparison.Ordinal);

        Assert.True(await RunAsync("jobs", "/shop", "--pause", "Report") == ExitCode.Ok, Said);
        Assert.True(await RunAsync("jobs", "/shop") == ExitCode.Ok, Said);
        Assert.Contains($"paused by {Environment.UserName}@", Said, StringComparison.Ordinal);
        Assert.True(await RunAsync("jobs", "/shop", "--run", "Report") == ExitCode.Ok, Said);
        Assert.True(await RunAsync("jobs", "/shop", "--withdraw", "Report") == ExitCode.Ok, Said);
        Assert.Equal(ExitCode.Conflict, await RunAsync("jobs", "/shop", "--withdraw", "Report"));
        Assert.True(await RunAsync("jobs", "/shop", "--run", "Report") == ExitCode.Ok, Said);
        Assert.Equal(ExitCode.Conflict, await RunAsync("jobs", "/shop", "--run", "Report"));
        Assert.True(await RunAsync("jobs", "/shop", "--resume", "Report") == ExitCode.Ok, Said);
        Assert.DoesNotContain("paused", (await state.GetAsync())!.GetText(), StringComparison.Ordinal);
        Assert.Equal(ExitCode.Failed, await RunAsync("jobs", "--pause", "Report"));
        Assert.Equal(ExitCode.Usage, await RunAsync("jobs", "--pause", "Report", "--run", "Report"));

        await state.SetAsync("""
            {"schedule":"@daily","timeZone":"UTC","after":"2020-01-01T00:00:00Z","last":{"attempt":3,"runner":"web:1",
            "startedAt":"2020-01-01T00:00:00Z","outcome":"failed","error":"IOException: full"}}
            """u8.ToArray());
        Assert.Equal(ExitCode.Failed, await RunAsync("jobs", "/shop", "--history", "Report"));
        Assert.Matches(@"failed \(attempt 3\)\s+web:1.*IOException: full", Said);
    }

    [Fact]
    public async Task A_lock_is_freed_from_one_holder_only_who_is_told()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        await using CoordClient other = await server.ConnectAsync(_patient);
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        await using CoordHandle stuck = await new CoordLock(client, "/locks/invoices").AcquireAsync();
        Task<CoordHandle> waiting = new CoordLock(other, "/locks/invoices").AcquireAsync();

        Assert.True(await RunAsync("locks", "--free", $"{stuck.FencingToken}") == ExitCode.Ok, Said);
        await using CoordHandle next = await waiting;
        await Eventually.TrueAsync(() => stuck.HandleLostToken.IsCancellationRequested, "the holder is told");
        Assert.Equal(ExitCode.Conflict, await RunAsync("locks", "--free", $"{stuck.FencingToken}"));
        Assert.NotNull(await client.ExistsAsync(next.Path));

        // A holder writes its znode again when it gets a lock for which it has waited.
        Stat granted = await other.SetAsync(next.Path, "worker-2"u8.ToArray());
        _coord.Out.GetStringBuilder().Clear();
        Assert.True(await RunAsync("locks", "--json") == ExitCode.Ok, Said);
        using JsonDocument answer = JsonDocument.Parse(_coord.Out.ToString());
        DateTimeOffset since = answer.RootElement[0].GetProperty("holders")[0].GetProperty("since").GetDateTimeOffset();
        Assert.InRange(since.ToUnixTimeMilliseconds(), granted.Mtime, long.MaxValue);
    }

    [Theory]
    [InlineData("0123456789ab4def8123456789abcdef__lock__")]
    [InlineData("_c_01234567-89ab-4def-8123-456789abcdef-lock-")]
    [InlineData("master", CreateMode.Ephemeral)]
    [InlineData("0123456789ab4def8123456789abcdef", CreateMode.Ephemeral)]
    [InlineData("taken/entry-100-0000000001", CreateMode.Ephemeral)]
    public async Task A_holder_that_would_not_notice_is_freed_only_by_force(
        string name, CreateMode mode = CreateMode.EphemeralSequential)
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        await client.EnsurePathAsync("/theirs/taken");
        await client.EnsurePathAsync("/theirs/entries");
        CreatedZnode holder = await client.CreateAsync($"/theirs/{name}", default, mode);

        Assert.Equal(ExitCode.Failed, await RunAsync("locks", "--free", $"{holder.Stat.Czxid}"));
        Assert.Contains("End its session instead", Said, StringComparison.Ordinal);
        Assert.NotNull(await client.ExistsAsync(holder.Path));
        Assert.True(await RunAsync("locks", "--free", $"{holder.Stat.Czxid}", "--force") == ExitCode.Ok, Said);
        Assert.Null(await client.ExistsAsync(holder.Path));
    }

    [Fact]
    public async Task Our_claim_of_a_queues_entry_is_freed_without_force()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        var queue = new CoordQueue(client, "/ours");
        await queue.EnqueueAsync("a"u8.ToArray());
        await using QueueItem item = await queue.TakeAsync();
        string claim = "/ours/taken/" + (await client.GetChildrenAsync("/ours/taken")).Names[0];

        Assert.True(await RunAsync("locks", "--free", $"{(await client.GetAsync(claim)).Stat.Czxid}") == 0, Said);
        await Eventually.TrueAsync(() => item.HandleLostToken.IsCancellationRequested, "the consumer is told");
    }

    [Theory]
    [InlineData(LockLayout.Curator)]
    [InlineData(LockLayout.ZooKeeperNetEx)]
    [InlineData(LockLayout.DistributedLock)]
    [InlineData(null)]
    public async Task Our_holders_are_freed_and_told_in_each_layout_and_in_a_semaphore(LockLayout? layout)
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(_patient);
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        await using CoordHandle held = layout is { } chosen
            ? await new CoordLock(client, "/ours", new() { Layout = chosen }).AcquireAsync()
            : await new CoordSemaphore(client, "/ours", 2).AcquireAsync();

        Assert.True(await RunAsync("locks", "--free", $"{held.FencingToken}") == ExitCode.Ok, Said);
        await Eventually.TrueAsync(() => held.HandleLostToken.IsCancellationRequested, "the holder is told");
    }

    [Fact]
    public async Task Why_a_server_with_TLS_is_not_reached_is_told_with_a_remedy()
    {
        string mine = Path.Combine(_folder, "mine"), others = Path.Combine(_folder, "others");
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync("cert", mine, "127.0.0.1", "other.example", "app"));
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync("cert", others, "app"));
        await using CoordTestServer server = await StartAsync("127.0.0.1");
        await using CoordTestServer misnamed = await StartAsync("other.example");

        await ExpectAsync(server, ExitCode.Ok, "standalone", mine);
        await ExpectAsync(misnamed, ExitCode.Unreachable, "Connect with a name from its certificate", mine);
        await ExpectAsync(server, ExitCode.Unreachable, "Pass the authority that issued it", others);
        Assert.Equal(ExitCode.Usage, await RunAsync("status", "--cert", Path.Combine(mine, "app.pem")));
        Assert.Contains("--key FILE", Said, StringComparison.Ordinal);

        Task<CoordTestServer> StartAsync(string name) => CoordTestServer.StartAsync(options =>
        {
            options.Settings["ClientTls:Only"] = "true";
            options.Settings["ClientTls:Certificate"] = Path.Combine(mine, name + ".pem");
            options.Settings["ClientTls:Key"] = Path.Combine(mine, name + "-key.pem");
            options.Settings["ClientTls:Authorities"] = Path.Combine(mine, "ca.pem");
        });

        async Task ExpectAsync(CoordTestServer asked, int code, string words, string folder)
        {
            int found = await RunAsync(
                "status", "--servers", asked.ConnectionString, "--ca", Path.Combine(folder, "ca.pem"), "--cert",
                Path.Combine(folder, "app.pem"), "--key", Path.Combine(folder, "app-key.pem"));
            Assert.True(found == code, Said);
            Assert.Contains(words, Said, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_bench_measures_and_leaves_nothing_behind()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        int code = await RunAsync(
            "bench", "--time", "100ms", "--clients", "2", "--depth", "3", "--znodes", "60", "--json");
        Assert.True(code == ExitCode.Ok, Said);
        using JsonDocument answer = JsonDocument.Parse(_coord.Out.ToString());
        JsonElement[] results = [.. answer.RootElement.EnumerateArray()];
        Assert.Equal(
            ["create", "set", "get", "delete"], results.Select(one => one.GetProperty("operation").GetString()));
        Assert.All(results, one => Assert.True(one.GetProperty("requests").GetInt32() > 0));
        await using CoordClient client = await server.ConnectAsync(_patient);
        Assert.Equal(["zookeeper"], (await client.GetChildrenAsync("/")).Names);
    }

    [Fact]
    public async Task A_tar_of_a_subtree_has_a_file_for_each_znode_and_comes_back_whole()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        await using CoordClient client = await server.ConnectAsync(_patient);
        await client.CreateAsync("/a", Encoding.UTF8.GetBytes("folder"));
        await client.CreateAsync("/a/b", Encoding.UTF8.GetBytes("leaf"), acl: [Acl.ReadOnly]);
        await client.CreateAsync("/a/c", mode: CreateMode.Container);
        string file = Path.Combine(_folder, "a.tar.gz");

        Assert.True(await RunAsync("dump", "/a", "-o", file) == ExitCode.Ok, Said);
        Assert.True(await RunAsync("load", file, "/copy") == ExitCode.Ok, Said);
        Assert.True(await RunAsync("diff", "/a", "/copy", "--acl") == ExitCode.Ok, Said);
    }

    [Fact]
    public async Task A_copy_counts_each_znode_once()
    {
        const int Children = 20_000;
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        await using CoordClient client = await server.ConnectAsync(_patient);
        await client.CreateAsync("/from");
        await Task.WhenAll(Enumerable.Range(0, Children).Select(i => client.CreateAsync($"/from/{i}")));

        Assert.True(await RunAsync("cp", "-r", "/from", "/to", "--json") == ExitCode.Ok, Said);
        Assert.Contains($"\"created\":{Children + 1},", _coord.Out.ToString(), StringComparison.Ordinal);
        Assert.True(await RunAsync("cp", "-r", "/from", "/to", "--skip", "--json") == ExitCode.Ok, Said);
        Assert.Contains($"\"skipped\":{Children + 1}", _coord.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tar_of_plain_files_becomes_znodes()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        Directory.CreateDirectory(Path.Combine(_folder, "conf", "db"));
        await File.WriteAllTextAsync(Path.Combine(_folder, "conf", "db", "host"), "db1");
        string file = Path.Combine(_folder, "conf.tar");
        await TarFile.CreateFromDirectoryAsync(Path.Combine(_folder, "conf"), file, includeBaseDirectory: true);

        Assert.True(await RunAsync("load", file, "/made") == ExitCode.Ok, Said);
        await using CoordClient client = await server.ConnectAsync(_patient);
        Assert.Equal("db1", Encoding.UTF8.GetString((await client.GetAsync("/made/conf/db/host")).Data.Span));
    }

    [Fact]
    public async Task A_dump_that_fails_keeps_the_old_file_and_cannot_be_loaded()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        await using CoordClient client = await server.ConnectAsync(_patient);
        await client.CreateAsync("/a");
        await client.CreateAsync("/a/z", new byte[3]);
        (string old, string cut) = (Path.Combine(_folder, "old.tar"), Path.Combine(_folder, "cut.tar"));
        await File.WriteAllTextAsync(old, "to be replaced");
        Assert.Equal(ExitCode.Ok, await RunAsync("dump", "/a", "-o", old));
        await client.CreateAsync("/a/.znode");
        Assert.Equal(ExitCode.Failed, await RunAsync("dump", "/a", "-o", old));
        Assert.Equal(ExitCode.Failed, await RunAsync("dump", "/a", "-o", cut));

        Assert.Equal(ExitCode.Failed, await RunAsync("load", cut, "--overwrite"));
        Assert.Equal(ExitCode.Ok, await RunAsync("load", old, "--overwrite"));
        Assert.Equal(3, (await client.GetAsync("/a/z")).Data.Length);
        Assert.Empty(Directory.GetFiles(_folder, "*.part"));
    }

    [Fact]
    public async Task A_snapshots_file_is_checked_and_described()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync(options =>
        {
            options.DataDirectory = _folder;
            options.Settings["SnapshotLogBytes"] = "65536";
        });
        await using CoordClient client = await server.ConnectAsync(_patient);
        await client.CreateAsync("/big");
        await client.CreateAsync("/big/one", new byte[50_000]);
        await client.CreateAsync("/small", new byte[50_000]);
        await Eventually.TrueAsync(
            () => Directory.GetFiles(_folder, "snapshot-*.snap").Length > 1, "a snapshot after the empty tree");

        Assert.True(await RunAsync("snapshot", "inspect", _folder, "--json") == ExitCode.Ok, Said);
        using JsonDocument answer = JsonDocument.Parse(_coord.Out.ToString());
        Assert.True(answer.RootElement.GetProperty("znodes").GetInt32() >= 3);
        Assert.True(answer.RootElement.GetProperty("largest")[0].GetProperty("bytes").GetInt64() >= 50_000);

        string broken = Path.Combine(_folder, "broken.snap");
        byte[] bytes = await File.ReadAllBytesAsync(
            Directory.EnumerateFiles(_folder, "snapshot-*.snap").Order(StringComparer.Ordinal).First());
        bytes[bytes.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(broken, bytes);
        Assert.Equal(ExitCode.Failed, await RunAsync("snapshot", "inspect", broken));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private Task<int> RunAsync(params string[] line) => _coord.RunAsync([.. line, "--timeout", "60s"]);

    private static int IndexOf(CoordTestCluster cluster, CoordTestServer server) =>
        Enumerable.Range(0, cluster.Members.Count).First(i => ReferenceEquals(cluster.Members[i], server));

    private static string SuperDigestOf(string credentials)
    {
        var probe = new CommandLineProbe();
        Assert.Equal(ExitCode.Ok, probe.RunAsync("member", "digest", credentials).GetAwaiter().GetResult());
        return probe.Out.ToString().Trim();
    }
}
