using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Runtime.Requests;

namespace Orleans.Coord.Server.Tests;

/// <summary>What a server tells of its clients' requests: the audit log, slow ones, traces.</summary>
public sealed class RequestNewsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-news-").FullName;

    private string Audit => Path.Combine(_folder, "audit.log");

    [Fact]
    public async Task The_audit_log_says_who_changed_what_and_who_was_refused()
    {
        string job;
        await using (CoordTestServer server = await CoordTestServer.StartAsync(
            options => options.Settings["AuditLog"] = Audit))
        {
            await using CoordClient ann = await server.ConnectAsync(options =>
            {
                PatientClient.Configure(options);
                options.Auth.Add(new("digest", Encoding.UTF8.GetBytes("ann:secret")));
            });
            await using CoordClient other = await server.ConnectAsync(PatientClient.Configure);
            await ann.CreateAsync("/mine", acl: [new Acl(Permissions.All, "auth", "")]);
            job = (await ann.CreateAsync("/jobs-", mode: CreateMode.PersistentSequential)).Path;
            await ann.CreateAsync("/20°");
            await ann.SetAsync("/mine", new byte[3]);
            await ann.GetAsync("/mine");
            await Assert.ThrowsAsync<CoordException>(() => other.SetAsync("/mine", new byte[3]));
            await Assert.ThrowsAsync<CoordException>(() => other.GetAsync("/mine"));
            CoordTransaction transaction = ann.CreateTransaction();
            transaction.Set("/mine", new byte[1]);
            transaction.Delete("/none");
            await Assert.ThrowsAsync<TransactionFailedException>(() => transaction.CommitAsync());
        }

        // Without the time and the session.
        string[] lines = [.. (await File.ReadAllLinesAsync(Audit)).Select(line => string.Join(
            ' ', line.Split('\t').Skip(1).Where(static word => !word.Contains("=0x", StringComparison.Ordinal))))];
        Assert.Equal("operation=serverStart result=success", lines[0]);
        Assert.Equal("operation=serverStop result=success", lines[^1]);
        string[] expected =
        [
            "user=ann ip=127.0.0.1 operation=create znode=/mine znode_type=persistent result=success",
            $"user=ann ip=127.0.0.1 operation=create znode={job} znode_type=persistent_sequential result=success",
            "user=ann ip=127.0.0.1 operation=create znode=/20° znode_type=persistent result=success",
            "user=ann ip=127.0.0.1 operation=setData znode=/mine result=success",
            "user=127.0.0.1 ip=127.0.0.1 operation=setData znode=/mine result=failure error=NoAuth",
            "user=127.0.0.1 ip=127.0.0.1 operation=getData znode=/mine result=failure error=NoAuth",
            "user=ann ip=127.0.0.1 operation=setData znode=/mine result=failure error=NoNode",
            "user=ann ip=127.0.0.1 operation=delete znode=/none result=failure error=NoNode",
            "user=ann ip=127.0.0.1 operation=closeSession result=success",
        ];
        Assert.All(expected, line => Assert.Contains(line, lines));
        Assert.DoesNotContain(lines, line => line.Contains("getData", StringComparison.Ordinal)
            && line.EndsWith("success", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_long_user_name_does_not_swell_the_lines_of_a_failed_multi()
    {
        await using (CoordTestServer server = await CoordTestServer.StartAsync(
            options => options.Settings["AuditLog"] = Audit))
        {
            await using CoordClient client = await server.ConnectAsync(options =>
            {
                PatientClient.Configure(options);
                options.Auth.Add(new("digest", Encoding.UTF8.GetBytes(new string('u', 16_000) + ":secret")));
            });
            CoordTransaction deletes = client.CreateTransaction();
            for (int i = 0; i < 100; i++)
            {
                deletes.Delete("/none");
            }

            await Assert.ThrowsAsync<TransactionFailedException>(() => deletes.CommitAsync());
        }

        string[] lines = await File.ReadAllLinesAsync(Audit);
        Assert.Equal(100, lines.Count(static line => line.Contains("znode=/none", StringComparison.Ordinal)));
        Assert.All(lines, line => Assert.InRange(line.Length, 1, 500));
    }

    [Theory]
    [InlineData("after the end", "")]
    [InlineData("after checks", "operation=delete znode=/db result=success")]
    [InlineData("repeated", "operation=numbered result=success")]
    [InlineData("unanswered", "operation=delete znode=/db result=unknown")]
    public void A_client_can_neither_forge_nor_hide_a_line_of_the_audit_log(string delete, string expected)
    {
        var body = new Jute.JuteWriter();
        void Add(Jute.OpCode op, bool done = false)
        {
            Jute.MultiHeader.Write(body, op, done);
            body.WriteString("/db");
            body.WriteInt(-1);
        }

        body.WriteLong(1);
        body.WriteLong(1);
        body.WriteInt((int)Jute.OpCode.Multi);
        for (int i = 0; delete == "after checks" && i < 1000; i++)
        {
            Add(Jute.OpCode.Check);
        }

        Add(Jute.OpCode.Delete, done: delete == "after the end");
        var lines = new AuditLines();
        lines.Add(new Replication.AnsweredRequest
        {
            Connection = null!, Frames = null!, SessionId = 1, Identities = new("10.0.0.9"), Op = Jute.OpCode.Numbered,
            Body = body.Written, IsRepeat = delete == "repeated",
            Code = delete == "unanswered" ? CoordErrorCode.ConnectionLoss : CoordErrorCode.Ok,
        });
        var text = new Jute.JuteWriter();
        lines.MoveTo(text);
        // After the time, the session, the user and the address.
        Assert.Equal(expected, string.Join(' ', Encoding.UTF8.GetString(text.Written).Trim().Split('\t').Skip(4)));
    }

    [Theory]
    [InlineData(CoordErrorCode.Ok)]
    [InlineData(CoordErrorCode.ConnectionLoss)]
    public void A_change_cannot_hide_behind_thousands_of_empty_ones(CoordErrorCode code)
    {
        var body = new Jute.JuteWriter();
        foreach ((int number, string path) in Enumerable.Repeat("/none", 30_000).Append("/db").Index())
        {
            Jute.MultiHeader.Write(body, number % 2 == 0 ? Jute.OpCode.TryRemove : Jute.OpCode.Delete, done: false);
            body.WriteString(path);
            body.WriteInt(-1);
        }

        var lines = new AuditLines();
        lines.Add(new Replication.AnsweredRequest
        {
            Connection = null!, Frames = null!, SessionId = 1, Identities = new("10.0.0.9"), Op = Jute.OpCode.Multi,
            Body = body.Written, Code = code,
        });
        var text = new Jute.JuteWriter();
        lines.MoveTo(text);
        Assert.InRange(text.Length, 1, body.Length);
        Assert.Contains("/db\t", Encoding.UTF8.GetString(text.Written), StringComparison.Ordinal);
    }

    [Fact]
    public void The_log_does_not_keep_the_long_identities_of_many_sessions()
    {
        var lines = new AuditLines();
        WeakReference[] identities = [.. Enumerable.Range(1, 1000).Select(session =>
        {
            Tree.CallerIdentities caller = new(new string('a', 16_000));
            lines.Add(new Replication.AnsweredRequest
            {
                Connection = null!, Frames = null!, SessionId = session, Identities = caller, Op = Jute.OpCode.Delete,
                Body = [], Code = CoordErrorCode.Ok,
            });
            lines.Drop();
            return new WeakReference(caller.Encoded);
        })];
        GC.Collect();
        Assert.InRange(identities.Count(static one => one.IsAlive), 1, 150);
        GC.KeepAlive(lines);
    }

    [Fact]
    public void A_path_in_the_log_is_short_and_on_one_line()
    {
        var request = new Jute.JuteWriter();
        request.WriteString("/a\nb" + new string('c', 1_000_000));
        Assert.Equal("/a?b" + new string('c', 508) + "...", RequestText.PathOf(Jute.OpCode.Exists, request.Written));
    }

    [Fact]
    public async Task The_same_change_to_several_znodes_at_once_shares_lines_of_bounded_length()
    {
        string[] paths = [.. Enumerable.Range(0, 300).Select(static i => $"/{i:d3}-{new string('x', 40)}")];
        await using (CoordTestServer server = await CoordTestServer.StartAsync(
            options => options.Settings["AuditLog"] = Audit))
        {
            await using CoordClient client = await server.ConnectAsync(PatientClient.Configure);
            CoordTransaction creates = client.CreateTransaction();
            CoordTransaction others = client.CreateTransaction();
            foreach (string path in paths)
            {
                creates.Create(path);
                others.Set(path, new byte[1]);
            }

            others.Delete(paths[0]);
            others.Delete(paths[1]);
            await creates.CommitAsync();
            await others.CommitAsync();
        }

        string[] lines = await File.ReadAllLinesAsync(Audit);
        Assert.All(lines, static line => Assert.InRange(line.Length, 0, 4200));
        Assert.InRange(Of("create").Length, 2, 10);
        Assert.Equal(paths, Of("create").SelectMany(Znodes));
        Assert.InRange(Of("setData").Length, 2, 10);
        Assert.Equal(paths, Of("setData").SelectMany(Znodes));
        Assert.EndsWith(
            $"\toperation=delete\tznode={paths[0]}\t{paths[1]}\tresult=success", Assert.Single(Of("delete")),
            StringComparison.Ordinal);

        string[] Of(string operation) => [.. lines.Where(line => line.Split('\t').Contains("operation=" + operation))];

        static IEnumerable<string> Znodes(string line) => line.Split("\tznode=")[1].Split('\t')
            .TakeWhile(static field => field.StartsWith('/'));
    }

    [Fact]
    public async Task What_the_admin_server_is_asked_to_change_is_in_the_audit_log()
    {
        int port = FreePorts.Find();
        await using (CoordTestServer server = await CoordTestServer.StartAsync(options =>
        {
            options.DataDirectory = _folder;
            options.Settings["AuditLog"] = "audit.log";
            options.Settings["AdminPort"] = $"{port}";
        }))
        {
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
            using HttpResponseMessage refused = await http.PostAsync(
                new Uri("/commands/close_session?session_id=1", UriKind.Relative), null);
            Assert.False(refused.IsSuccessStatusCode);
        }

        Assert.Contains(
            "operation=admin\tip=127.0.0.1\tcommand=close_session\tresult=failure", await File.ReadAllTextAsync(Audit),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/commands/restore")]
    [InlineData("/dashboard/api/overview")]
    public async Task A_failed_login_at_the_admin_server_is_in_the_audit_log(string path)
    {
        int port = FreePorts.Find();
        await using (CoordTestServer server = await CoordTestServer.StartAsync(options =>
        {
            options.Settings["AuditLog"] = Audit;
            options.Settings["AdminPort"] = $"{port}";
            options.Settings["AdminLogin"] = "true";
            options.Settings["Dashboard"] = "true";
        }))
        {
            using var http = new HttpClient();
            var address = new Uri($"http://127.0.0.1:{port}{path}");
            (await http.GetAsync(address)).Dispose();
            http.DefaultRequestHeaders.Authorization = new("Bearer", "guess");
            (await http.GetAsync(address)).Dispose();
        }

        Assert.Single(await File.ReadAllLinesAsync(Audit), static line => line.Contains("=login\tresult=failure"));
    }

    [Fact]
    public async Task A_digest_name_cannot_pass_for_a_verified_user_in_the_audit_log()
    {
        await using (CoordTestServer server = await CoordTestServer.StartAsync(options =>
        {
            options.Settings["AuditLog"] = Audit;
            options.Settings["Sasl:Users:ann"] = "secret";
        }))
        {
            await CreateAsync("/real", CoordAuth.Sasl("ann", "secret"));
            await CreateAsync("/forged", new("digest", "ann\tverified=sasl:ann"u8.ToArray()));

            async Task CreateAsync(string path, CoordAuth auth)
            {
                await using CoordClient client = await server.ConnectAsync(options =>
                {
                    PatientClient.Configure(options);
                    options.Auth.Add(auth);
                });
                await client.CreateAsync(path);
            }
        }

        string[] lines = await File.ReadAllLinesAsync(Audit);
        Assert.Contains("\tverified=sasl:ann\t", lines.Single(static line => line.Contains("=/real")));
        Assert.DoesNotContain("\tverified=", lines.Single(static line => line.Contains("=/forged")));
    }

    [Fact]
    public async Task A_server_that_cannot_start_closes_its_audit_log()
    {
        await (await StartAsync("one")).DisposeAsync();
        await Assert.ThrowsAsync<CoordServerException>(() => StartAsync("another"));
        string[] lines = await File.ReadAllLinesAsync(Audit);
        Assert.Equal(2, lines.Count(static line => line.Contains("serverStop", StringComparison.Ordinal)));

        Task<CoordTestServer> StartAsync(string ensemble) => CoordTestServer.StartAsync(options =>
        {
            options.DataDirectory = _folder;
            options.Settings["AuditLog"] = "audit.log";
            options.Settings["EnsembleName"] = ensemble;
        });
    }

    [Fact]
    public async Task The_audit_log_begins_another_file_and_keeps_a_few()
    {
        for (int start = 0; start < 20; start++)
        {
            // Two lines each time, and a file for every line.
            AuditLog log = AuditLog.Open(Audit, NullLogger.Instance, maxFileBytes: 1);
            await log.DisposeAsync();
        }

        Assert.Equal(
            ["audit.log", .. Enumerable.Range(1, AuditLog.OlderFiles).Select(i => $"audit.log.{i}")],
            Directory.EnumerateFiles(_folder).Select(Path.GetFileName).Order());
        Assert.Contains("serverStop", await File.ReadAllTextAsync(Audit), StringComparison.Ordinal);
        Assert.Contains("serverStart", await File.ReadAllTextAsync(Audit + ".1"), StringComparison.Ordinal);
    }

    [Fact]
    public void An_audit_log_on_a_pipe_stops_the_start()
    {
        using var pipe = new System.IO.Pipes.AnonymousPipeServerStream();
        string path = $"/proc/self/fd/{pipe.SafePipeHandle.DangerousGetHandle()}";
        StartupException refusal = Assert.Throws<StartupException>(() => AuditLog.Open(path, NullLogger.Instance));
        Assert.Contains("must be a regular file", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_lines_that_turns_have_collected_are_written_at_the_end()
    {
        AuditLog log = AuditLog.Open(Audit, NullLogger.Instance);
        for (int turn = 1; turn <= 100; turn++)
        {
            // All at the same time, so only the first turn hands its line over by itself.
            log.NoteExpired(turn);
            log.EndTurn(Stopwatch.Frequency);
        }

        await log.DisposeAsync();
        string[] lines = await File.ReadAllLinesAsync(Audit);
        string[] expected =
        [
            "operation=serverStart\tresult=success",
            .. Enumerable.Range(1, 100).Select(turn => $"operation=sessionExpired\tsession=0x{turn:x}\tresult=success"),
            "operation=serverStop\tresult=success",
        ];
        Assert.Equal(expected, lines.Select(static line => line.Split('\t', 2)[1]));
        Assert.All(lines, static line => Assert.Matches(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z\t", line));
    }

    [Fact]
    public async Task Many_lines_are_written_in_order()
    {
        const int Lines = 100_000;
        AuditLog log = AuditLog.Open(Audit, NullLogger.Instance);
        for (int line = 0; line < Lines; line++)
        {
            log.NoteExpired(line);
            if (line % 500 == 0)
            {
                log.EndTurn(line);
            }
        }

        await log.DisposeAsync();
        Assert.Equal(0, log.LostLines);
        string[] lines = await File.ReadAllLinesAsync(Audit);
        Assert.Equal(
            Enumerable.Range(0, Lines).Select(static line => $"session=0x{line:x}"),
            lines[1..^1].Select(static line => line.Split('\t')[2]));
    }

    [Fact]
    public async Task A_slow_request_is_told_with_where_its_time_went()
    {
        var log = new TestLog();
        int admin = FreePorts.Find();
        await using CoordTestServer server = await CoordTestServer.StartAsync(options =>
        {
            options.LoggerFactory = log;
            options.Settings["SlowRequestMs"] = "20";
            options.Settings["AdminPort"] = admin.ToString(CultureInfo.InvariantCulture);
        });
        await using CoordClient client = await server.ConnectAsync(PatientClient.Configure);
        await client.CreateAsync("/a");
        await Eventually.TrueAsync(
            async () =>
            {
                server.Freeze();
                Task<Stat> writing = client.SetAsync("/a", new byte[1]);
                await Task.Delay(TimeSpan.FromMilliseconds(50));
                server.Thaw();
                await writing;
                return log.Has(440, "Slow request: setData /a of session 0x");
            },
            "a request that waited for the frozen server is told");
        using var http = new HttpClient();
        string told = await http.GetStringAsync(new Uri($"http://127.0.0.1:{admin}/commands/slow_requests"));
        Assert.Contains("\"request\": \"setData /a\"", told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_clients_span_has_the_servers_below_it_with_a_part_for_each_wait()
    {
        var ended = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name.StartsWith("Orleans.Coord", StringComparison.Ordinal),
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) =>
                ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = ended.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync(PatientClient.Configure);
        await client.CreateAsync("/traced");
        await client.GetAsync("/traced", ReadMode.Linearizable);

        Activity? call = Find("coord/Create2", ActivityKind.Client);
        Assert.NotNull(call);
        Activity? served = null;
        await Eventually.TrueAsync(
            () => (served = ended.FirstOrDefault(one => one.ParentSpanId == call.SpanId)) is not null,
            "the server's span comes");
        Assert.Equal((call.TraceId, ActivityKind.Server), (served!.TraceId, served.Kind));
        Assert.Equal("/traced", served.GetTagItem("coord.path"));
        Assert.Contains(ended, one => one.ParentSpanId == served.SpanId && one.OperationName == "coord.apply");
        Activity? read = Find("coord/GetData", ActivityKind.Client);
        await Eventually.TrueAsync(() => ended.Any(one => one.ParentSpanId == read!.SpanId), "that of the read too");

        // Recipes expect this answer, so it is no error on either side.
        await Assert.ThrowsAnyAsync<CoordException>(() => client.CreateAsync("/traced"));
        Activity[] Refused() => [.. ended.Where(static one => Equals(one.GetTagItem("coord.path"), "/traced")
            && Equals(one.GetTagItem("rpc.response.status_code"), "NodeExists"))];
        await Eventually.TrueAsync(() => Refused().Any(static one => one.Kind == ActivityKind.Server), "its span");
        Assert.All(Refused(), static one => Assert.Equal(ActivityStatusCode.Unset, one.Status));

        Activity? Find(string name, ActivityKind kind) => ended.FirstOrDefault(
            one => one.OperationName == name && one.Kind == kind && Equals(one.GetTagItem("coord.path"), "/traced"));
    }

    [Fact]
    public async Task A_write_at_a_follower_has_a_part_for_its_way_to_the_leader()
    {
        var ended = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name.StartsWith("Orleans.Coord", StringComparison.Ordinal),
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) =>
                ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = ended.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using CoordTestCluster cluster = await CoordTestCluster.StartAsync();
        CoordTestServer leader = await cluster.GetLeaderAsync();
        foreach (CoordTestServer member in cluster.Members)
        {
            string path = member == leader ? "/at-leader" : "/at-follower";
            await using CoordClient client = await member.ConnectAsync(PatientClient.Configure);
            await client.TryCreateAsync(path);
        }

        await Eventually.TrueAsync(() => Parts("/at-follower").Contains("coord.forward"), "the way to the leader");
        await Eventually.TrueAsync(() => Parts("/at-leader").Contains("coord.apply"), "the leader's own write");
        Assert.DoesNotContain("coord.forward", Parts("/at-leader"));
        await Eventually.TrueAsync(
            () => ended.Any(led => led.OperationName == "coord.lead" && ended.Any(
                way => way.OperationName == "coord.forward" && way.SpanId == led.ParentSpanId)),
            "the leader's part, below that way");

        HashSet<string> Parts(string path)
        {
            HashSet<ActivitySpanId> wholes = [.. ended
                .Where(one => one.Kind == ActivityKind.Server && Equals(one.GetTagItem("coord.path"), path))
                .Select(static one => one.SpanId)];
            return [.. ended.Where(one => wholes.Contains(one.ParentSpanId)).Select(static one => one.OperationName)];
        }
    }

    [Fact]
    public void The_time_of_an_index_is_known_while_it_is_among_the_newest()
    {
        var times = new IndexTimes();
        Assert.Null(times.When(1));
        for (int i = 1; i <= 10_000; i++)
        {
            times.Reached(10 * i, i);
        }

        Assert.Equal(10_000, times.When(100_000));
        Assert.Equal(10_000, times.When(99_991));
        Assert.Equal(9_999, times.When(99_990));
        Assert.Null(times.When(100_001));
        Assert.Null(times.When(5));
    }

    [Fact]
    public void Times_that_were_seen_late_are_put_in_order()
    {
        Assert.Equal(
            new RequestStages(5, 5, 5, 9, 9, 9), RequestStages.Of(5, null, logged: 3, durable: 20, committed: 9, 8));
        Assert.Equal(new RequestStages(5, 7, 7, 7, 7, 12), RequestStages.Of(5, null, null, null, committed: 7, 12));
        Assert.Equal(new RequestStages(5, 6, 8, 9, 9, 9), RequestStages.Of(5, 6, 8, 9, committed: 9, 9));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
