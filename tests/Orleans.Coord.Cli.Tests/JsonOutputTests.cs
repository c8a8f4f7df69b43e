using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli.Tests;

/// <summary>Programs read what --json prints, so its keys stay, and so does which of them are left out.</summary>
public sealed class JsonOutputTests : IAsyncLifetime
{
    private const string OfStat = "path kind version dataLength children childVersion aclVersion createdZxid "
        + "modifiedZxid childrenZxid created modified";

    private readonly CommandLineProbe _coord = new();
    private CoordTestServer _server = null!;
    private CoordClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync(static options => options.Settings["FourLetterWords"] = "*");
        _client = await _server.ConnectAsync();
        _coord.Environment["COORD_SERVERS"] = _server.ConnectionString;
        await _client.CreateAsync("/text", "ä <😀>"u8.ToArray());
        await _client.CreateAsync("/binary", new byte[] { 0xfb, 0xff, 0 });
        await _client.CreateAsync("/mine", mode: CreateMode.Ephemeral);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("acl get /text", """{"path":"/text","aclVersion":0,"acl":["world:anyone:cdrwa"]}""")]
    [InlineData("acl set -r /text world:anyone:r", """{"path":"/text","set":1}""")]
    [InlineData("grep ä", """{"path":"/text","lines":["ä <😀>"]}""")]
    [InlineData("diff /text /binary", """{"path":"/","difference":"changed"}""")]
    [InlineData("cp /text /copy", """{"created":1,"overwritten":0,"skipped":0}""")]
    [InlineData("mv /text /moved", """{"path":"/moved","moved":1}""")]
    [InlineData("rm -r /text --yes", """{"path":"/text","deleted":1}""")]
    [InlineData("dump /text", """{"path":"","data":"ä <😀>"}""")]
    [InlineData("export /binary", """{"path":"","dataBase64":"+/8A"}""")]
    [InlineData("dump /mine --ephemeral", """{"path":"","kind":"ephemeral"}""")]
    public async Task The_last_line_is_as_promised(string line, string json) =>
        Assert.Equal(json, await LastLineAsync(line));

    [Theory]
    [InlineData("create /new", OfStat)]
    [InlineData("set /text new", OfStat)]
    [InlineData("stat /mine", OfStat + " session")]
    [InlineData("get /binary", OfStat + " dataBase64")]
    [InlineData("tree /text --data", OfStat + " data")]
    [InlineData("history /text", "zxid time event path")]
    [InlineData("locks", "path kind holders waiters")]
    [InlineData("sessions", "session from server timeoutMs connectedSince waiting lastOperation ephemerals watches")]
    [InlineData("status", "servers findings")]
    [InlineData("doctor", "findings")]
    public async Task An_object_has_its_keys_in_order(string line, string keys)
    {
        JsonNode answer = JsonNode.Parse(await LastLineAsync(line))!;
        JsonObject first = (answer is JsonArray all ? all[0]! : answer).AsObject();
        Assert.Equal(keys.Split(' '), first.Select(static property => property.Key));
    }

    [Fact]
    public async Task A_holder_has_the_address_of_its_client() =>
        Assert.Contains("\"from\":\"127.0.0.1:", await LastLineAsync("locks"), StringComparison.Ordinal);

    private async Task<string> LastLineAsync(string line)
    {
        await _coord.RunAsync([.. line.Split(' '), "--json", "--timeout", "180s"]);
        string output = _coord.Out.ToString().TrimEnd();
        Assert.True(output.Length > 0, _coord.Error.ToString());
        return output.Split('\n')[^1];
    }
}
