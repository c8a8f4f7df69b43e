namespace Orleans.Coord.Server.Tests;

/// <summary>The client's SASL login where the server asks for one.</summary>
public sealed class SaslTests
{
    [Fact]
    public async Task Who_must_log_in_does_so_on_every_connection_and_before_its_session_is_closed()
    {
        await using CoordTestServer server = await StartAsync("sasl");
        await using CoordClient client = await server.ConnectAsync(As("jörg", "käse \"und\" \\ brot"));
        await client.CreateAsync("/a", mode: CreateMode.Ephemeral);
        Assert.Contains(new CoordIdentity("sasl", "jörg"), await client.WhoAmIAsync());
        server.DropConnections();
        Assert.NotNull(await client.ExistsAsync("/a"));
        Assert.Contains(new CoordIdentity("sasl", "jörg"), await client.WhoAmIAsync());
    }

    [Theory]
    [InlineData("jörg", "käse")]
    [InlineData("ann", "käse \"und\" \\ brot")]
    public async Task Who_is_not_known_is_told_so_and_gets_no_session(string user, string password)
    {
        await using CoordTestServer server = await StartAsync(null);
        CoordException refused =
            await Assert.ThrowsAsync<CoordException>(() => server.ConnectAsync(As(user, password)));
        Assert.Equal(CoordErrorCode.AuthFailed, refused.Code);
        Assert.Contains("sasl", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_without_SASL_is_not_taken_for_one_that_knows_the_user()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() => server.ConnectAsync(As("ann", "pw")));
        Assert.Equal(CoordErrorCode.AuthFailed, refused.Code);
        await using CoordClient client = await server.ConnectAsync();
        await Assert.ThrowsAsync<ArgumentException>(() => client.AddAuthAsync(CoordAuth.Sasl("ann", "pw")));
    }

    [Fact]
    public async Task A_client_without_a_required_login_learns_that_when_it_connects()
    {
        await using CoordTestServer server = await StartAsync("sasl");
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() => server.ConnectAsync());
        Assert.Equal(CoordErrorCode.SessionClosedRequireSaslAuth, refused.Code);
        Assert.Contains("AllowAnonymous", refused.Message, StringComparison.Ordinal);
    }

    private static Task<CoordTestServer> StartAsync(string? required) => CoordTestServer.StartAsync(options =>
    {
        options.Settings["Sasl:Users:jörg"] = "käse \"und\" \\ brot";
        options.Settings["RequireAuth"] = required;
    });

    private static Action<CoordClientOptions> As(string user, string password) =>
        options => options.Auth.Add(CoordAuth.Sasl(user, password));
}
