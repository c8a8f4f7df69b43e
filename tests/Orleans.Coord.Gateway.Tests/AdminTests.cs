using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The words over HTTP.</summary>
public sealed class AdminTests
{
    [Fact]
    public async Task All_commands_are_listed_and_answer_with_their_name_and_no_error()
    {
        await using GatewayFixture gateway = await StartAsync();
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        string list = await http.GetStringAsync(new Uri("/commands", UriKind.Relative));
        Assert.Equal(30, AdminCommands.Names.Count());
        foreach (string name in AdminCommands.Names)
        {
            Assert.Contains($"<a href=\"/commands/{name}\">{name}</a>", list, StringComparison.Ordinal);
            JsonNode answer = AdminCommands.Changes(name)
                ? await PostAsync(http, name == "set_trace_mask" ? name + "?traceMask=7" : name)
                : await RunAsync(http, name);
            Assert.Equal(name, (string?)answer["command"]);
            Assert.Equal(
                name == "snapshot" ? "This silo takes no snapshots for the admin server" : null,
                (string?)answer["error"]);
        }
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, true)]
    public async Task Only_a_list_that_is_cut_short_is_marked(bool isCutShort, bool? mark)
    {
        await using GatewayFixture gateway = await StartAsync(
            new FakeReport { Statistics = FakeReport.Sample with { IsCutShort = isCutShort } });
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        Assert.Equal(mark, (bool?)(await RunAsync(http, "watches"))["coord.incomplete"]);
    }

    [Fact]
    public async Task Silent_connections_keep_no_probe_out()
    {
        await using GatewayFixture gateway = await StartAsync();
        var silent = new List<TcpClient>();
        try
        {
            for (int i = 0; i < 2 * CoordLimits.MaxAdminConnections; i++)
            {
                var one = new TcpClient();
                silent.Add(one);
                await one.ConnectAsync(gateway.Server.AdminEndPoint!);
                // Some say how they begin, and no more.
                await one.GetStream().WriteAsync("GET"u8.ToArray().AsMemory(0, i % 4));
            }

            using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
            Assert.Equal("ok\n", await http.GetStringAsync(new Uri("/livez", UriKind.Relative)));
            await Eventually.TrueAsync(() => gateway.Log.Has(117, "MaxAdminConnections"), "the log names the limit");
            Assert.NotEqual(0, gateway.Server.Counters.ConnectionsOverLimit.Value);
        }
        finally
        {
            silent.ForEach(one => one.Dispose());
        }
    }

    [Fact]
    public void A_host_name_that_looks_like_a_huge_number_stays_a_text() =>
        Assert.Equal("\"482913e75016\"", AdminText.Value("482913e75016").ToJsonString());

    [LinuxFact]
    public async Task A_caller_that_never_reads_its_last_answers_leaves_nothing_in_the_kernel()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions
            {
                AdminEndPoint = new IPEndPoint(IPAddress.Loopback, 0),
                DrainTimeout = TimeSpan.FromMilliseconds(50),
            },
            new FakeReport());
        const string Request = "GET /commands HTTP/1.1\r\nHost: localhost\r\n";
        string requests = string.Concat(Enumerable.Repeat(Request + "\r\n", 20))
            + Request + "Connection: close\r\n\r\n";

        // On a busy machine, the answers may reach the kernel only after the server has looked for them.
        for (int attempt = 0; attempt < 100 && !IsCutOff(); attempt++)
        {
            using TestClient caller = await TestClient.OpenAsync(gateway.Server.AdminEndPoint!, 2048);
            await caller.SendAsync(requests);
            await Task.Delay(500);
        }

        Assert.True(IsCutOff());

        bool IsCutOff() => gateway.Log.Has(117, "last answers");
    }

    [Fact]
    public async Task Short_names_and_the_figures_are_those_of_the_words()
    {
        await using GatewayFixture gateway = await StartAsync();
        using TestClient client = await gateway.ConnectAsync();
        await client.RequestAsync(Wire.Request(5));
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        JsonNode stats = await RunAsync(http, "stat");
        Assert.Equal("stats", (string?)stats["command"]);
        Assert.Equal(1, (int?)stats["server_stats"]?["num_alive_client_connections"]);
        Assert.Equal(client.LocalEndPoint.ToString(), (string?)stats["connections"]?[0]?["remote_socket_address"]);
        JsonNode monitor = await RunAsync(http, "mntr");
        Assert.Equal("standalone", (string?)monitor["server_state"]);
        Assert.Equal(1, (int?)monitor["num_alive_connections"]);
        JsonNode cons = await RunAsync(http, "cons");
        Assert.Equal("GETD", (string?)cons["connections"]?[0]?["last_operation"]);
        Assert.Equal(gateway.Server.EndPoint.Port, (int?)(await RunAsync(http, "conf"))["client_port"]);
    }

    [Fact]
    public async Task Members_are_told_as_they_are_now()
    {
        var report = new FakeReport
        {
            Statistics = FakeReport.Sample with
            {
                LeaderId = 2,
                Members =
                [
                    new(1, "a", 2888, 3888, "a:2181", false), new(2, "b", 2888, 3888, "", false),
                    new(7, "c", 2888, 3888, "c:2181", true),
                ],
            },
        };
        await using GatewayFixture gateway = await StartAsync(report);
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        JsonNode view = (await RunAsync(http, "voting_view"))["current_config"]!;
        Assert.Equal(["1", "2"], view.AsObject().Select(one => one.Key));
        Assert.Equal(
            """{"server_addresses":["a:2888"],"election_addresses":["a:3888"],"client_address":"a:2181","""
            + "\"learner_type\":\"PARTICIPANT\"}",
            view["1"]!.ToJsonString());
        JsonNode observers = await RunAsync(http, "obsr");
        Assert.Equal(1, (int?)observers["synced_observers"]);
        Assert.Equal("c:2181", (string?)observers["observers"]?[0]?["client_address"]);
        JsonNode leader = await RunAsync(http, "lead");
        Assert.Equal((2, "b"), ((int?)leader["leader_id"], (string?)leader["leader_ip"]));
    }

    [Fact]
    public async Task Elections_and_slow_requests_are_told_in_milliseconds_also_while_nobody_is_served()
    {
        DateTimeOffset at = DateTimeOffset.FromUnixTimeMilliseconds(1_000_000);
        var report = new FakeReport
        {
            Statistics = FakeReport.Sample with
            {
                IsServing = false,
                Elections =
                [
                    new(at, 7, 2, 1, IsOwn: true)
                    {
                        LeaderElection = TimeSpan.FromMilliseconds(250), Propagation = TimeSpan.FromMilliseconds(30),
                    },
                ],
                SlowRequests =
                [
                    new(at, "SetData /a", 5, "10.0.0.1:5000")
                    {
                        Queue = TimeSpan.FromSeconds(1), Sync = TimeSpan.FromSeconds(2),
                    },
                ],
            },
        };
        await using GatewayFixture gateway = await StartAsync(report);
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        JsonNode election = (await RunAsync(http, "elections"))["elections"]![0]!;
        Assert.Equal((250, 30, 280), (
            (int)election["leader_election_ms"]!, (int)election["propagation_ms"]!, (int)election["sync_ms"]!));
        Assert.Null(election["commit_ms"]);
        Assert.Null(election["consistency_ms"]);
        JsonNode slow = (await RunAsync(http, "slow_requests"))["slow_requests"]![0]!;
        Assert.Equal(("SetData /a", 3000, 2000), (
            (string)slow["request"]!, (int)slow["total_ms"]!, (int)slow["sync_ms"]!));
    }

    [Fact]
    public async Task What_is_unknown_or_not_serving_is_told_in_the_answer()
    {
        var report = new FakeReport { Statistics = null };
        await using GatewayFixture gateway = await StartAsync(report);
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        Assert.Equal("Unknown command: nonsense", (string?)(await RunAsync(http, "nonsense"))["error"]);
        Assert.Equal(
            "This ZooKeeper instance is not currently serving requests",
            (string?)(await RunAsync(http, "srvr"))["error"]);
        Assert.Null((await RunAsync(http, "ruok"))["error"]);
        Assert.StartsWith(
            "setTraceMask requires long traceMask",
            (string?)(await PostAsync(http, "stmk?traceMask=x"))["error"],
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("leader", "200 ok", "200 ok")]
    [InlineData("looking", "200 ok", "503 not serving: there is no leader, or this member has not caught up with it")]
    [InlineData("stalled", "200 ok", "503 writes do not go through")]
    [InlineData("read-only", "200 ok", "503 read-only: this member has no leader")]
    [InlineData(null, "200 ok", "503 not serving: the replica does not answer")]
    [InlineData("stuck", "503 the replica has not taken a turn for 5 seconds: restart the silo if that lasts",
        "503 not serving")]
    public async Task Probes_learn_whether_the_replica_takes_turns_and_whether_it_serves(
        string? mode, string live, string ready)
    {
        FakeReport report = mode == "stuck" ? new() { IsStuck = true }
            : new()
            {
                Statistics = mode is null ? null : FakeReport.Sample with
                {
                    Mode = mode,
                    IsServing = mode != "looking",
                    WhyNotReady = mode == "stalled" ? "writes do not go through" : null,
                },
            };
        await using GatewayFixture gateway = await StartAsync(report);
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        Assert.Equal(live, await ProbeAsync(http, "/livez"));
        Assert.StartsWith(ready, await ProbeAsync(http, "/readyz"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/", HttpStatusCode.NotFound)]
    [InlineData("/commandsx", HttpStatusCode.NotFound)]
    [InlineData("/commands/", HttpStatusCode.OK)]
    public async Task Other_paths_are_not_found(string path, HttpStatusCode expected)
    {
        await using GatewayFixture gateway = await StartAsync();
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        using HttpResponseMessage response = await http.GetAsync(new Uri(path, UriKind.Relative));
        Assert.Equal(expected, response.StatusCode);
    }

    [Theory]
    [InlineData("GET", "crst", FakeAuthority.Token, HttpStatusCode.MethodNotAllowed)]
    [InlineData("GET", "stat_reset", FakeAuthority.Token, HttpStatusCode.MethodNotAllowed)]
    [InlineData("GET", "stmk?traceMask=1", FakeAuthority.Token, HttpStatusCode.MethodNotAllowed)]
    [InlineData("GET", "close_session?session_id=1", FakeAuthority.Token, HttpStatusCode.MethodNotAllowed)]
    [InlineData("POST", "crst", null, HttpStatusCode.Unauthorized)]
    [InlineData("POST", "crst", "Bearer wrong", HttpStatusCode.Unauthorized)]
    [InlineData("POST", "close_session?session_id=1", null, HttpStatusCode.Unauthorized)]
    [InlineData("POST", "CRST/", null, HttpStatusCode.Unauthorized)]
    [InlineData("POST", "Close_Session?session_id=1", null, HttpStatusCode.Unauthorized)]
    [InlineData("GET", "close_session/?session_id=1", null, HttpStatusCode.MethodNotAllowed)]
    [InlineData("POST", "crst", FakeAuthority.Token, HttpStatusCode.OK)]
    [InlineData("POST", "srvr", FakeAuthority.Token, HttpStatusCode.MethodNotAllowed)]
    [InlineData("DELETE", "crst", FakeAuthority.Token, HttpStatusCode.MethodNotAllowed)]
    public async Task What_changes_anything_is_posted_by_who_may(
        string method, string command, string? authorization, HttpStatusCode expected)
    {
        var report = new FakeReport();
        await using GatewayFixture gateway = await StartAsync(report);
        using HttpResponseMessage response = await SendAsync(
            gateway, method, "/commands/" + command, ("Authorization", authorization));
        Assert.Equal(expected, response.StatusCode);
        Assert.Empty(report.EndedSessions);
    }

    [Theory]
    [InlineData("Host", "evil.example", HttpStatusCode.Forbidden)]
    [InlineData("Host", "evil.example:8080", HttpStatusCode.Forbidden)]
    [InlineData("Host", "xn--", HttpStatusCode.Forbidden)]
    [InlineData("Host", "localhost:1", HttpStatusCode.OK)]
    [InlineData("Host", "[::1]:1", HttpStatusCode.OK)]
    [InlineData("Host", "coord.example", HttpStatusCode.OK)]
    [InlineData("Origin", "http://evil.example", HttpStatusCode.Forbidden)]
    [InlineData("Origin", "null", HttpStatusCode.Forbidden)]
    [InlineData("Sec-Fetch-Site", "cross-site", HttpStatusCode.Forbidden)]
    [InlineData("Sec-Fetch-Site", "same-site", HttpStatusCode.Forbidden)]
    [InlineData("Sec-Fetch-Site", "same-origin", HttpStatusCode.OK)]
    [InlineData("Sec-Fetch-Site", "none", HttpStatusCode.OK)]
    public async Task Pages_of_other_sites_are_refused(string header, string value, HttpStatusCode expected)
    {
        await using GatewayFixture gateway = await StartAsync();
        using HttpResponseMessage read = await SendAsync(gateway, "GET", "/commands/srvr", (header, value));
        Assert.Equal(expected, read.StatusCode);
        using HttpResponseMessage change = await SendAsync(
            gateway, "POST", "/commands/crst", (header, value), ("Authorization", FakeAuthority.Token));
        Assert.Equal(expected, change.StatusCode);
        using HttpResponseMessage probe = await SendAsync(gateway, "GET", "/livez", (header, value));
        Assert.Equal(HttpStatusCode.OK, probe.StatusCode);
    }

    [Theory]
    [InlineData("0xff", 255, null)]
    [InlineData("-2", -2, null)]
    [InlineData("0xfffffffffffffffe", -2, null)]
    [InlineData("0", 0, "there is no session 0 here")]
    public async Task An_operator_ends_a_session_by_its_number(string text, long id, string? error)
    {
        var report = new FakeReport();
        await using GatewayFixture gateway = await StartAsync(report);
        Assert.Equal(error, await EndSessionAsync(gateway, text));
        Assert.Equal([id], report.EndedSessions);
    }

    [Theory]
    [InlineData("")]
    [InlineData("bob")]
    [InlineData("ff")]
    public async Task What_is_no_sessions_number_is_told(string text)
    {
        var report = new FakeReport();
        await using GatewayFixture gateway = await StartAsync(report);
        Assert.StartsWith(
            "close_session requires session_id", await EndSessionAsync(gateway, text), StringComparison.Ordinal);
        Assert.Empty(report.EndedSessions);
    }

    private static async Task<string?> EndSessionAsync(GatewayFixture gateway, string id)
    {
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        using var nothing = new StringContent("");
        var command = new Uri("/commands/close_session?session_id=" + id, UriKind.Relative);
        http.DefaultRequestHeaders.Add("Authorization", FakeAuthority.Token);
        using HttpResponseMessage response = await http.PostAsync(command, nothing);
        return (string?)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["error"];
    }

    private static async Task<HttpResponseMessage> SendAsync(
        GatewayFixture gateway, string method, string path, params (string Name, string? Value)[] headers)
    {
        using var http = new HttpClient { BaseAddress = AddressOf(gateway) };
        using var request = new HttpRequestMessage(new HttpMethod(method), new Uri(path, UriKind.Relative));
        foreach ((string name, string? value) in headers)
        {
            if (value is not null)
            {
                request.Headers.TryAddWithoutValidation(name, value);
            }
        }

        return await http.SendAsync(request);
    }

    private static async Task<JsonNode> PostAsync(HttpClient http, string command)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri("/commands/" + command, UriKind.Relative));
        request.Headers.TryAddWithoutValidation("Authorization", FakeAuthority.Token);
        using HttpResponseMessage response = await http.SendAsync(request);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }

    private static Task<GatewayFixture> StartAsync(FakeReport? report = null) => GatewayFixture.StartAsync(
        new GatewayOptions
        {
            AdminEndPoint = new IPEndPoint(IPAddress.Loopback, 0),
            AdminHosts = ["coord.example"],
            FourLetterWords = ["*"],
        },
        report ?? new FakeReport(),
        authority: new FakeAuthority());

    private static Uri AddressOf(GatewayFixture gateway) => new($"http://{gateway.Server.AdminEndPoint}");

    private static async Task<string> ProbeAsync(HttpClient http, string path)
    {
        using HttpResponseMessage response = await http.GetAsync(new Uri(path, UriKind.Relative));
        return $"{(int)response.StatusCode} {(await response.Content.ReadAsStringAsync()).Trim()}";
    }

    private static async Task<JsonNode> RunAsync(HttpClient http, string command)
    {
        string text = await http.GetStringAsync(new Uri("/commands/" + command, UriKind.Relative));
        return JsonNode.Parse(text)!;
    }
}
