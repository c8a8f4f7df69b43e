using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Jute;
using Orleans.Coord.Runtime.Dashboard;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The dashboard: its page is for everybody, its data are not.</summary>
public sealed class DashboardTests
{
    private const string Session = "0x1000018d0b70000";

    [Fact]
    public async Task It_is_off_by_default()
    {
        await using GatewayFixture gateway = await StartAsync(isOn: false);
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync(gateway, "/dashboard/")).Status);
        Assert.Contains("Coord:Dashboard=true", (await GetAsync(gateway, "/dashboard")).Text, StringComparison.Ordinal);
        Assert.Equal(
            HttpStatusCode.NotFound, (await GetAsync(gateway, "/dashboard/api/overview", FakeAuthority.Token)).Status);
    }

    [Theory]
    [InlineData("/dashboard/", "text/html; charset=utf-8")]
    [InlineData("/dashboard/app.js", "text/javascript; charset=utf-8")]
    [InlineData("/dashboard/style.css", "text/css; charset=utf-8")]
    [InlineData("/dashboard/icon.svg", "image/svg+xml; charset=utf-8")]
    public async Task The_page_may_load_nothing_from_elsewhere(string path, string type)
    {
        await using GatewayFixture gateway = await StartAsync();
        using HttpResponseMessage response = await SendAsync(gateway, path);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal(type, response.Content.Headers.ContentType?.ToString());
        string policy = Assert.Single(response.Headers.GetValues("Content-Security-Policy"));
        Assert.StartsWith("default-src 'none'; script-src 'self'; ", policy, StringComparison.Ordinal);
        Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);
        Assert.Equal("nosniff", Assert.Single(response.Headers.GetValues("X-Content-Type-Options")));
        string text = await response.Content.ReadAsStringAsync();
        Assert.DoesNotContain("https://", text, StringComparison.Ordinal);
        Assert.DoesNotContain("innerHTML", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/dashboard/nothing.js")]
    [InlineData("/dashboard/../commands")]
    [InlineData("/dashboardx")]
    public async Task What_it_has_not_is_not_found(string path)
    {
        await using GatewayFixture gateway = await StartAsync();
        (HttpStatusCode status, string text) = await GetAsync(gateway, path);
        Assert.True(status == HttpStatusCode.NotFound || path.Contains("..", StringComparison.Ordinal), text);
        Assert.DoesNotContain("Coord-Identity", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("overview")]
    [InlineData("sessions")]
    [InlineData("locks")]
    [InlineData("jobs")]
    [InlineData("singletons")]
    [InlineData("troubles")]
    [InlineData("pulse")]
    [InlineData("elections")]
    [InlineData("znode?path=/a")]
    [InlineData("children?path=/a")]
    public async Task Data_are_for_who_shows_the_token(string name)
    {
        var tree = new FakeTree();
        await using GatewayFixture gateway = await StartAsync(tree: tree);
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(gateway, "/dashboard/api/" + name)).Status);
        Assert.Equal(
            HttpStatusCode.Unauthorized, (await GetAsync(gateway, "/dashboard/api/" + name, "Bearer wrong")).Status);
        Assert.Empty(tree.Callers);
        Assert.Equal(
            HttpStatusCode.OK, (await GetAsync(gateway, "/dashboard/api/" + name, FakeAuthority.Token)).Status);
    }

    [Theory]
    [InlineData("Host", "evil.example")]
    [InlineData("Origin", "http://evil.example")]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    public async Task Pages_of_other_sites_are_refused(string header, string value)
    {
        await using GatewayFixture gateway = await StartAsync();
        foreach (string path in new[] { "/dashboard/", "/dashboard/api/overview" })
        {
            using HttpResponseMessage response = await SendAsync(
                gateway, path, (header, value), ("Authorization", FakeAuthority.Token));
            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        }
    }

    [Fact]
    public async Task The_overview_has_members_figures_and_what_to_worry_about()
    {
        await using GatewayFixture gateway = await StartAsync(FakeReport.Sample with
        {
            Mode = "leader",
            LeaderId = 3,
            WhyNotReady = "writes do not go through",
            Members =
            [
                new(3, "a", 2888, 3888, "a:2181", false), new(4, "b", 2888, 3888, "", true),
                new(5, "c", 2888, 3888, "", false),
            ],
            Figures =
            [
                Of("coord_member_lag", "4", 17), Of("coord_member_synced", "4", 0), Of("coord_member_linked", "4", 1),
                Of("coord_member_lag", "5", 99), Of("coord_member_synced", "5", 0), Of("coord_member_linked", "5", 0),
            ],
        });
        JsonNode answer = await ApiAsync(gateway, "overview");
        Assert.Equal((3, "leader"), ((int)answer["id"]!, (string)answer["state"]!));
        Assert.Equal(
            ["3 leader serves clients 0", "4 observer behind 17", "5 voter cannot be reached 99"],
            answer["members"]!.AsArray().Select(one => $"{one!["name"]} {one["role"]} {one["state"]} {one["lag"]}"));
        Assert.Equal(
            [
                "Writes do not go through.",
                "Member 5, a voter, cannot be reached. Check whether it runs, and the network to it. Replace it if its "
                    + "machine is gone.",
                "Member 4 is behind the leader. It catches up by itself, unless its disk is too slow.",
            ],
            answer["warnings"]!.AsArray().Select(one => (string)one!));
        Assert.Equal(8, (double)answer["figures"]!["znode_count"]!);
        Assert.True((bool)answer["failing"]!);
    }

    [Fact]
    public async Task The_charts_are_recorded_before_a_page_is_opened()
    {
        int readings = 0;
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { AdminEndPoint = new IPEndPoint(IPAddress.Loopback, 0), Dashboard = true },
            new FakeReport { Before = () => Task.FromResult(Interlocked.Increment(ref readings)) },
            authority: new FakeAuthority(), tree: new FakeTree());
        await Eventually.TrueAsync(() => Volatile.Read(ref readings) >= 2, "two readings that nobody has asked for");
        JsonArray points = [];
        await Eventually.TrueAsync(
            async () => (points = (await ApiAsync(gateway, "overview"))["points"]!.AsArray()).Count > 0, "a point");
        long newest = (long)points[^1]!["at"]!;
        Assert.All(
            (await ApiAsync(gateway, $"overview?since={newest}"))["points"]!.AsArray(),
            one => Assert.True((long)one!["at"]! > newest));
    }

    [Fact]
    public async Task The_charts_keep_an_hour_and_show_the_times_between_two_readings()
    {
        await using GatewayFixture gateway = await StartAsync();
        var syncs = new LatencyHistogram();
        ServerStatistics server = FakeReport.Sample with { Times = [new("fsynctime", "", "", syncs)] };
        var history = new ChartHistory();
        syncs.Add(Stopwatch.Frequency, weight: 1000);
        for (int i = 0; i <= ChartHistory.MaxPoints; i++)
        {
            history.Add(new SiloReading(gateway.Server.Reports, server));
        }

        syncs.Add(Stopwatch.Frequency / 250);
        history.Add(new SiloReading(gateway.Server.Reports, server));
        JsonArray points = history.Since(0);
        Assert.Equal(TimeSpan.FromHours(1), points.Count * ChartHistory.Period);
        Assert.Null(points[^2]!["sync50"]);
        Assert.InRange((double)points[^1]!["sync50"]!, 2.5, 5);
    }

    [Fact]
    public async Task A_silo_that_does_not_answer_is_told()
    {
        await using GatewayFixture gateway = await StartAsync(isSilent: true);
        JsonNode answer = await ApiAsync(gateway, "overview");
        Assert.Equal("silent", (string?)answer["state"]);
        Assert.StartsWith(
            "Not serving: the replica does not answer.", (string?)Assert.Single(answer["warnings"]!.AsArray()),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_sessions_say_whether_some_are_missing(bool isCutShort)
    {
        await using GatewayFixture gateway = await StartAsync(FakeReport.Sample with { IsCutShort = isCutShort });
        Assert.Equal(isCutShort, (await ApiAsync(gateway, "sessions"))["notes"]!.AsArray().Count > 0);
    }

    [Fact]
    public async Task Sessions_have_their_ephemerals_and_watches_and_ids_of_all_their_bits()
    {
        await using GatewayFixture gateway = await StartAsync(FakeReport.Sample with
        {
            Watches = [new("/b", 0x1000018d0b70000), new("/a", 0x1000018d0b70000)],
        });
        JsonNode answer = await ApiAsync(gateway, "sessions");
        JsonNode session = answer["sessions"]!.AsArray().First(one => (string?)one!["id"] == Session)!;
        Assert.Equal(["/e", "/f"], session["ephemerals"]!.AsArray().Select(one => (string)one!));
        Assert.Equal(["/a", "/b"], session["watches"]!.AsArray().Select(one => (string)one!));
        Assert.Equal(3, (int)answer["total"]!);
    }

    [Fact]
    public async Task The_session_that_is_looked_for_is_listed_however_many_there_are()
    {
        await using GatewayFixture gateway = await StartAsync(FakeReport.Sample with
        {
            Sessions =
                [.. Enumerable.Range(1, 0x500).Select(static id => FakeReport.Sample.Sessions[0] with { Id = id })],
        });
        Assert.Equal("0x500", (string?)(await ApiAsync(gateway, "sessions?filter=0x500"))["sessions"]![0]!["id"]);
    }

    [Fact]
    public async Task The_filter_searches_all_paths_of_a_session_and_a_silos_own_says_where_it_is()
    {
        string[] paths = [.. Enumerable.Range(100, 200).Select(static i => $"/e{i}")];
        await using GatewayFixture gateway = await StartAsync(
            FakeReport.Sample with { Sessions = [new(5, 10_000, null, paths, "255.255.255.255:1")] });
        JsonNode found = Assert.Single((await ApiAsync(gateway, "sessions?filter=/E299"))["sessions"]!.AsArray())!;
        Assert.Equal(("/e299", "inside a silo"), ((string)found["ephemerals"]![0]!, (string)found["client"]!));
    }

    [Fact]
    public async Task A_costly_survey_is_shared_by_the_pages_of_one_caller_only()
    {
        // So many that the survey is kept for the longest time.
        string[] paths = [.. Enumerable.Range(0, 600_000).Select(static i => $"/orleans/{i}"), "/group/ann"];
        var tree = new FakeTree { Readers = "ann:secret" };
        tree.Put(paths[^1], "");
        await using GatewayFixture gateway = await StartAsync(
            FakeReport.Sample with { Sessions = [new(5, 10_000, null, paths)] }, tree: tree);
        (string, string?) ann = ("Coord-Identity", "digest " + Convert.ToBase64String("ann:secret"u8));
        Assert.Equal(1, (int)(await ApiAsync(gateway, "locks", ann))["total"]!);
        tree.Callers.Clear();
        Assert.Equal(1, (int)(await ApiAsync(gateway, "locks?filter=GROUP", ann))["matches"]!);
        Assert.Empty(tree.Callers);
        await ApiAsync(gateway, "locks");
        Assert.Equal(["ip"], tree.Callers.Select(static caller => caller.Scheme).Distinct());
    }

    [Fact]
    public async Task A_znode_is_read_as_the_caller_and_what_its_list_hides_stays_hidden()
    {
        var tree = new FakeTree { Readers = "ann:secret" };
        tree.Put("/a", "hello", children: ["x", "b"]);
        await using GatewayFixture gateway = await StartAsync(tree: tree);
        JsonNode hidden = await ApiAsync(gateway, "znode?path=/a");
        Assert.StartsWith(
            "You have no permission to read it.", (string?)hidden["error"], StringComparison.Ordinal);
        Assert.Null(hidden["data"]);
        Assert.Equal(("127.0.0.1", "ip", ""), Of(tree.Callers[^1]));

        JsonNode shown = await ApiAsync(
            gateway, "znode?path=/a", ("Coord-Identity", "digest " + Convert.ToBase64String("ann:secret"u8)));
        Assert.Null(shown["error"]);
        Assert.Equal("hello"u8.ToArray(), Convert.FromBase64String((string)shown["data"]!));
        Assert.Equal(2, (int)shown["stat"]!["children"]!);
        Assert.Equal(("127.0.0.1", "digest", "ann:secret"), Of(tree.Callers[^1]));

        foreach (string wrong in (string[])["ann:secret", Convert.ToBase64String("ann"u8)])
        {
            JsonNode unreadable = await ApiAsync(gateway, "znode?path=/a", ("Coord-Identity", "digest " + wrong));
            Assert.Equal("The header Coord-Identity cannot be read as user:password", (string?)unreadable["error"]);
        }

        Assert.StartsWith("This is not a valid path", (string?)(await ApiAsync(gateway, "znode?path=a"))["error"],
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", 450)]
    [InlineData("JOB-", 450)]
    [InlineData("-44", 10)]
    [InlineData("nothing", 0)]
    public void A_search_through_pages_finds_each_child_once(string filter, int expected)
    {
        string[] all = [.. Enumerable.Range(0, 450).Select(i => $"job-{i:000}")];
        var search = new ChildSearch(filter);
        List<string> found = [];
        for (string? after = ""; after is not null;)
        {
            string[] rest = [.. all.Where(name => string.CompareOrdinal(name, after) > 0)];
            int limit = Math.Min(search.Limit, 300);
            JsonObject answer = search.Answer([.. rest.Take(limit)], default, rest.Length > limit);
            Assert.InRange(answer["names"]!.AsArray().Count, 0, ChildSearch.MaxNames);
            found.AddRange(answer["names"]!.AsArray().Select(one => (string)one!));
            after = (string?)answer["next"];
        }

        Assert.Equal(expected, found.Count);
        Assert.Equal(found.Distinct().Order(StringComparer.Ordinal), found);
    }

    [Fact]
    public async Task A_lock_has_a_holder_and_a_line_behind_it()
    {
        const string Name = "0123456789abcdef0123456789abcdef__lock__000000000";
        var tree = new FakeTree();
        tree.Put($"/l/{Name}1", "first");
        tree.Put($"/l/{Name}2", "second");
        await using GatewayFixture gateway = await StartAsync(
            FakeReport.Sample with { Sessions = [new(5, 10_000, null, [$"/l/{Name}2", $"/l/{Name}1"])] }, tree: tree);
        JsonNode found = Assert.Single((await ApiAsync(gateway, "locks"))["locks"]!.AsArray())!;
        Assert.Equal(("/l", "lock or election"), ((string)found["path"]!, (string)found["kind"]!));
        Assert.Equal("first", (string?)Assert.Single(found["holders"]!.AsArray())!["who"]);
        JsonNode waiter = Assert.Single(found["waiters"]!.AsArray())!;
        Assert.Equal(("second", $"/l/{Name}1", "0x5"), (
            (string)waiter["who"]!, (string)waiter["behind"]!, (string)waiter["session"]!));
    }

    [Fact]
    public async Task A_holder_that_is_listed_twice_is_shown_once()
    {
        const string Path = "/l/0123456789abcdef0123456789abcdef__lock__0000000001";
        var tree = new FakeTree();
        tree.Put(Path, "first");
        await using GatewayFixture gateway = await StartAsync(
            FakeReport.Sample with { Sessions = [new(5, 10_000, null, [Path, Path])] }, tree: tree);
        JsonNode found = Assert.Single((await ApiAsync(gateway, "locks"))["locks"]!.AsArray())!;
        Assert.Single(found["holders"]!.AsArray());
        Assert.Empty(found["waiters"]!.AsArray());
    }

    [Fact]
    public async Task A_lock_with_a_very_long_path_is_only_counted()
    {
        const string Name = "0123456789abcdef0123456789abcdef__lock__0000000001";
        string[] paths = [$"/l/{Name}", $"/{new string('<', 16_000)}/{Name}"];
        var tree = new FakeTree();
        Array.ForEach(paths, path => tree.Put(path, "holder"));
        await using GatewayFixture gateway = await StartAsync(
            FakeReport.Sample with { Sessions = [new(5, 10_000, null, paths)] }, tree: tree);
        JsonNode answer = await ApiAsync(gateway, "locks");
        Assert.Equal("/l", (string?)Assert.Single(answer["locks"]!.AsArray())!["path"]);
        Assert.StartsWith("1 ephemeral", (string?)Assert.Single(answer["notes"]!.AsArray()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"action":"create","kind":"container"}""", OpCode.CreateContainer, 4, -1)]
    [InlineData("""{"action":"create","kind":"ttl","ttl_ms":60000,"sequential":true}""", OpCode.CreateTtl, 6, 60_000)]
    [InlineData("""{"action":"create","sequential":true,"access":"mine"}""", OpCode.Create, 2, -1)]
    public async Task A_new_znode_is_of_the_kind_that_the_page_asks_for(string wish, OpCode op, int mode, long ttlMs)
    {
        (OpCode sent, byte[] body) = await ChangeAsync(wish);
        Assert.Equal(op, sent);
        Assert.Equal((mode, ttlMs), Read(body, op));

        static (int, long) Read(byte[] body, OpCode op)
        {
            var reader = new JuteReader(body);
            CreateRequest create = CreateRequest.Read(op, ref reader);
            Assert.False(reader.Failed);
            return (create.Flags, create.TtlMs);
        }
    }

    [Fact]
    public async Task A_list_is_changed_in_the_version_that_was_read()
    {
        (OpCode sent, byte[] body) = await ChangeAsync(
            """{"action":"list","version":3,"acl":[{"scheme":"ip","id":"10.0.0.0/8","permissions":"Read, Admin"}]}""");
        var expected = new JuteWriter();
        SetAclRequest.Write(expected, "/a", [new(Permissions.Read | Permissions.Admin, "ip", "10.0.0.0/8")], 3);
        Assert.Equal(OpCode.SetAcl, sent);
        Assert.Equal(expected.Written.ToArray(), body);
    }

    [Theory]
    [InlineData("""{"action":"create","kind":"ephemeral"}""")]
    [InlineData("""{"action":"create","kind":"container","sequential":true}""")]
    [InlineData("""{"action":"list","acl":[{"scheme":"ip","id":"10.0.0.0/8","permissions":"64"}]}""")]
    [InlineData("""{"action":"list","acl":[null]}""")]
    [InlineData("""{"action":"nothing"}""")]
    public async Task What_no_page_of_ours_asks_is_refused(string wish)
    {
        await using GatewayFixture gateway = await StartAsync();
        Assert.Equal(HttpStatusCode.BadRequest, await PostAsync(gateway, wish));
        Assert.Empty(gateway.Frontend.Connects);
    }

    [Fact]
    public async Task A_change_that_no_client_could_send_does_not_reach_the_replica()
    {
        await using GatewayFixture gateway = await StartAsync();
        string data = Convert.ToBase64String(new byte[CoordLimits.DefaultMaxFrameBytes]);
        Assert.Equal(HttpStatusCode.OK, await PostAsync(gateway, $$"""{"action":"create","data":"{{data}}"}"""));
        Assert.Empty(gateway.Frontend.Connects);
    }

    // What the replica is asked.
    private static async Task<(OpCode Op, byte[] Body)> ChangeAsync(string wish)
    {
        await using GatewayFixture gateway = await StartAsync();
        var asked = new List<byte[]>();
        gateway.Frontend.OnRequest = (connection, request) =>
        {
            asked.Add(request);
            gateway.Frontend.Reply(connection, request);
            if (OpOf(request) == OpCode.CloseSession)
            {
                connection.Close("the session ends");
            }
        };
        Assert.Equal(HttpStatusCode.OK, await PostAsync(gateway, wish));
        return (OpOf(asked[0]), asked[0][8..]);

        static OpCode OpOf(byte[] request) => (OpCode)BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(4));
    }

    private static async Task<HttpStatusCode> PostAsync(GatewayFixture gateway, string wish)
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://{gateway.Server.AdminEndPoint}") };
        using var content = new StringContent(wish);
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", FakeAuthority.Token);
        using HttpResponseMessage response = await http.PostAsync(
            new Uri("/dashboard/api/znode?path=/a", UriKind.Relative), content);
        return response.StatusCode;
    }

    private static Figure Of(string key, string member, double value) =>
        new(key, FigureKind.Gauge, "", value) { Label = ("member", member) };

    private static (string, string, string) Of(TreeCaller caller) =>
        (caller.Address, caller.Scheme, caller.Credentials);

    private static Task<GatewayFixture> StartAsync(
        ServerStatistics? statistics = null, FakeTree? tree = null, bool isOn = true, bool isSilent = false) =>
        GatewayFixture.StartAsync(
            new GatewayOptions { AdminEndPoint = new IPEndPoint(IPAddress.Loopback, 0), Dashboard = isOn },
            new FakeReport { Statistics = isSilent ? null : statistics ?? FakeReport.Sample },
            authority: new FakeAuthority(), tree: tree ?? new FakeTree());

    private static async Task<JsonNode> ApiAsync(
        GatewayFixture gateway, string name, params (string Name, string? Value)[] headers)
    {
        using HttpResponseMessage response = await SendAsync(
            gateway, "/dashboard/api/" + name, [("Authorization", FakeAuthority.Token), .. headers]);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }

    private static async Task<(HttpStatusCode Status, string Text)> GetAsync(
        GatewayFixture gateway, string path, string? authorization = null)
    {
        using HttpResponseMessage response = await SendAsync(gateway, path, ("Authorization", authorization));
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private static async Task<HttpResponseMessage> SendAsync(
        GatewayFixture gateway, string path, params (string Name, string? Value)[] headers)
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://{gateway.Server.AdminEndPoint}") };
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(path, UriKind.Relative));
        foreach ((string name, string? value) in headers.Where(header => header.Value is not null))
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        return await http.SendAsync(request);
    }

    /// <summary>Some znodes, which only one user may read.</summary>
    private sealed class FakeTree : ITreeReader
    {
        private readonly Dictionary<string, (string Data, string[] Children)> _znodes = [];

        public string? Readers { get; init; }

        public List<TreeCaller> Callers { get; } = [];

        public void Put(string path, string data, string[]? children = null) => _znodes[path] = (data, children ?? []);

        public Task<IReadOnlyList<TreeReply>?> ReadAsync(
            TreeCaller caller, IReadOnlyList<(OpCode Operation, string Path)> reads,
            CancellationToken cancellationToken)
        {
            Callers.Add(caller);
            return Task.FromResult<IReadOnlyList<TreeReply>?>(
                [.. reads.Select(read => ReadOne(caller, read.Operation, read.Path))]);
        }

        private TreeReply ReadOne(TreeCaller caller, OpCode operation, string path)
        {
            if (!_znodes.TryGetValue(path, out (string Data, string[] Children) node))
            {
                return new(CoordErrorCode.NoNode, default);
            }

            if (operation != OpCode.Exists && Readers is not null && caller.Credentials != Readers)
            {
                return new(CoordErrorCode.NoAuth, default);
            }

            var reply = new JuteWriter();
            switch (operation)
            {
                case OpCode.GetData:
                    reply.WriteString(node.Data);
                    break;
                case OpCode.GetChildren:
                    reply.WriteTexts(node.Children);
                    break;
                case OpCode.GetAcl:
                    reply.WriteAcl([]);
                    break;
            }

            reply.WriteStat(new Stat(1, 1, 0, 0, 0, 0, 0, 5, node.Data.Length, node.Children.Length, 1));
            return new(CoordErrorCode.Ok, reply.Written.ToArray());
        }
    }
}
