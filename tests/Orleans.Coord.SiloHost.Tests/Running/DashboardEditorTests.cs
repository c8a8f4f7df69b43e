using System.Text;
using System.Text.Json.Nodes;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>Znodes changed through the dashboard of a real silo, as whoever the reader says to be.</summary>
public sealed class DashboardEditorTests(DashboardEditorTests.OneSilo fixture)
    : IClassFixture<DashboardEditorTests.OneSilo>
{
    private const string Ann = "ann:secret";

    private readonly TestEnsemble _silo = fixture.Silo;

    [Fact]
    public async Task A_znode_is_created_changed_and_deleted_and_a_stale_version_changes_nothing()
    {
        Assert.Equal(("Ok", "/a"), await ChangeAsync("/a", new() { ["action"] = "create", ["data"] = Data("one") }));
        Assert.Equal(("NodeExists", "/a"), await ChangeAsync("/a", new() { ["action"] = "create" }));
        Assert.Equal(("Ok", "/a/n0000000000"), await ChangeAsync(
            "/a/n", new() { ["action"] = "create", ["sequential"] = true }));
        Assert.Equal("Ok", (await ChangeAsync(
            "/a", new() { ["action"] = "set", ["version"] = 0, ["data"] = Data("two") })).Code);
        Assert.Equal("BadVersion", (await ChangeAsync(
            "/a", new() { ["action"] = "set", ["version"] = 0, ["data"] = Data("three") })).Code);
        JsonNode znode = await ReadAsync("/a");
        Assert.Equal((Data("two"), 1), ((string)znode["data"]!, (int)znode["stat"]!["version"]!));
        Assert.Equal("NotEmpty", (await ChangeAsync("/a", new() { ["action"] = "delete" })).Code);
        Assert.Equal("Ok", (await ChangeAsync("/a/n0000000000", new() { ["action"] = "delete" })).Code);
        Assert.Equal("BadVersion", (await ChangeAsync("/a", new() { ["action"] = "delete", ["version"] = 0 })).Code);
        Assert.Equal("Ok", (await ChangeAsync("/a", new() { ["action"] = "delete", ["version"] = 1 })).Code);
        Assert.Equal("NoNode", (await ChangeAsync("/a", new() { ["action"] = "delete" })).Code);
        Assert.Equal("0", (await _silo.MonitorAsync(1))["zk_global_sessions"]);
    }

    [Theory]
    [InlineData("set")]
    [InlineData("delete")]
    [InlineData("list")]
    public async Task A_znode_that_was_created_again_is_not_the_one_that_was_read(string action)
    {
        string path = "/again-" + action;
        await ChangeAsync(path, new() { ["action"] = "create" });
        string czxid = (string)(await ReadAsync(path))["stat"]!["czxid"]!;
        await ChangeAsync(path, new() { ["action"] = "delete" });
        await ChangeAsync(path, new() { ["action"] = "create" });
        JsonObject wish = new() { ["action"] = action, ["version"] = 0, ["czxid"] = czxid };
        Assert.Equal("BadVersion", (await ChangeAsync(path, wish)).Code);
        wish["czxid"] = (string)(await ReadAsync(path))["stat"]!["czxid"]!;
        Assert.Equal("Ok", (await ChangeAsync(path, wish)).Code);
    }

    [Fact]
    public async Task Access_control_lists_decide_as_for_any_client()
    {
        JsonObject mine = new() { ["action"] = "create", ["access"] = "mine" };
        Assert.Equal("InvalidAcl", (await ChangeAsync("/mine", mine)).Code);
        Assert.Equal("Ok", (await ChangeAsync("/mine", mine, Ann)).Code);
        JsonObject set = new() { ["action"] = "set", ["data"] = Data("x") };
        Assert.Equal("NoAuth", (await ChangeAsync("/mine", set)).Code);
        Assert.Equal("NoAuth", (await ChangeAsync("/mine", set, "bob:secret")).Code);
        Assert.Equal("Ok", (await ChangeAsync("/mine", set, Ann)).Code);
    }

    [Fact]
    public async Task Children_whose_names_exceed_one_frame_are_all_listed()
    {
        const int Children = 180;
        JsonObject create = new() { ["action"] = "create" };
        Assert.Equal("Ok", (await ChangeAsync("/wide", create)).Code);
        string longName = new('x', 6000);
        for (int i = 0; i < Children; i++)
        {
            Assert.Equal("Ok", (await ChangeAsync($"/wide/{i}{longName}", create)).Code);
        }

        int listed = 0;
        for (string? after = ""; after is not null;)
        {
            JsonNode page = JsonNode.Parse(
                (await _silo.AskAdminAsync(1, "/dashboard/api/children?path=/wide&after=" + after)).Text)!;
            listed += page["names"]!.AsArray().Count;
            after = (string?)page["next"];
        }

        Assert.Equal(Children, listed);
    }

    [Theory]
    [InlineData(403, "Origin", "http://evil.example")]
    [InlineData(403, "Sec-Fetch-Site", "cross-site")]
    [InlineData(401, "Authorization", "Bearer 0123456789abcdef0123456789abcdef")]
    [InlineData(400, "Coord-Identity", "digest ann:secret")]
    public async Task Who_may_not_changes_nothing(int status, string header, string value)
    {
        const string Create = """{"action": "create"}""";
        Assert.Equal(
            status, (await _silo.AskAdminAsync(1, "/dashboard/api/znode?path=/never", Create, (header, value))).Status);
        Assert.Equal("There is no such znode.", (string?)(await ReadAsync("/never"))["error"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("[1]")]
    [InlineData("""{"action": "destroy"}""")]
    [InlineData("""{"action": "7"}""")]
    [InlineData("""{"action": "set", "data": "***"}""")]
    [InlineData("""{"action": "create", "access": "nobody"}""")]
    public async Task What_no_page_of_ours_sends_is_refused(string body) =>
        Assert.Equal(400, (await _silo.AskAdminAsync(1, "/dashboard/api/znode?path=/a", body)).Status);

    [Fact]
    public async Task A_change_that_is_far_too_large_is_refused_before_it_is_parsed()
    {
        (int status, string text) = await _silo.AskAdminAsync(1, "/dashboard/api/znode?path=/a", new('[', 3_000_000));
        Assert.Equal(413, status);
        Assert.Contains("MaxFrameBytes", text);
    }

    private static string Data(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private async Task<(string Code, string Path)> ChangeAsync(string path, JsonObject wish, string? user = null)
    {
        (string, string)[] headers = user is null ? [] : [("Coord-Identity", "digest " + Data(user))];
        (int status, string text) = await _silo.AskAdminAsync(
            1, "/dashboard/api/znode?path=" + Uri.EscapeDataString(path), wish.ToJsonString(), headers);
        Assert.Equal(200, status);
        JsonNode answer = JsonNode.Parse(text)!;
        Assert.Equal((string?)answer["code"] == "Ok", answer["error"] is null);
        return ((string)answer["code"]!, (string)answer["path"]!);
    }

    private async Task<JsonNode> ReadAsync(string path) =>
        JsonNode.Parse((await _silo.AskAdminAsync(1, "/dashboard/api/znode?path=" + path)).Text)!;

    /// <summary>A silo with a dashboard, for all tests of the class.</summary>
    public sealed class OneSilo : IAsyncLifetime
    {
        internal TestEnsemble Silo { get; } = new(1, ("Dashboard", "true"));

        public async ValueTask InitializeAsync() => await Silo.StartAndServeAsync();

        public async ValueTask DisposeAsync() => await Silo.DisposeAsync();
    }
}
