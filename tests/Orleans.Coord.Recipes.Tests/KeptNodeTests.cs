using System.Text;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Znodes that are kept in being: registrations, and those with a time to live.</summary>
public sealed class KeptNodeTests : IAsyncLifetime
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private CoordTestServer _server = null!;
    private CoordDataSource _source = null!;
    private CoordClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync(options => options.Settings["ExtendedTypes"] = "true");
        _source = _server.CreateDataSource();
        _client = await _server.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _source.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_znode_with_a_time_to_live_outlives_who_keeps_it_and_goes_when_nobody_does()
    {
        CoordTtlNode node = _source.StartTtlNode("/seats/7", Hour, Bytes("ann"));
        await node.WaitAsync();
        await _server.ExpireSessionAsync(await _source.GetAsync());
        Assert.Equal("ann", (await _client.GetAsync("/seats/7")).GetText());
        await node.SetAsync(Bytes("bob"));
        Assert.Equal("bob", (await _client.GetAsync("/seats/7")).GetText());

        await node.DisposeAsync();
        Assert.NotNull(await _client.ExistsAsync("/seats/7"));
        await _server.AdvanceAsync(2 * Hour);
        // All sessions have expired too.
        await using CoordClient later = await _server.ConnectAsync();
        await Eventually.TrueAsync(async () => await later.TryGetAsync("/seats/7") is null, "its time is over");
    }

    [Fact]
    public async Task A_znode_with_a_time_to_live_can_be_taken_away_at_once()
    {
        CoordTtlNode node = _source.StartTtlNode("/seats/8", Hour);
        await node.WaitAsync();
        await node.DeleteAsync();
        Assert.Null(await _client.ExistsAsync("/seats/8"));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => node.SetAsync(default));
    }

    [Fact]
    public async Task A_znode_with_a_time_to_live_is_kept_again_after_the_server_refused_for_a_while()
    {
        await using CoordTtlNode node = _source.StartTtlNode("/seats/9", TimeSpan.FromSeconds(1));
        await node.WaitAsync();
        await _client.SetAclAsync("/seats/9", [new Acl(Permissions.Read | Permissions.Admin, "world", "anyone")]);
        // Long enough for a refused write. A shorter time would only make this test miss a fault.
        await Task.Delay(TimeSpan.FromSeconds(0.6));
        await _client.TryDeleteAsync("/seats/9");
        await Eventually.TrueAsync(async () => await _client.ExistsAsync("/seats/9") is not null, "it is there again");
    }

    [Fact]
    public async Task A_registration_has_its_new_data_in_the_next_session_too()
    {
        await using CoordRegistration here = _source.StartRegistration("/who/ann", Bytes("1"));
        long first = await here.WaitAsync();
        await here.SetAsync(Bytes("2"));
        Assert.Equal("2", (await _client.GetAsync("/who/ann")).GetText());
        await _server.ExpireSessionAsync(await _source.GetAsync());
        await Eventually.TrueAsync(
            async () => await _client.TryGetAsync("/who/ann") is { } node && node.Stat.Czxid > first
                && node.GetText() == "2",
            "it is there again");
    }

    [Fact]
    public async Task Recipes_of_a_source_with_another_root_meet_below_it()
    {
        CoordDataSource shop = _source.WithRoot("/tenants").WithRoot("/shop");
        await using CoordHandle held = await shop.CreateLock("/lock").AcquireAsync();
        Assert.StartsWith("/lock/", held.Path, StringComparison.Ordinal);
        Assert.Null(await new CoordLock(_client, "/tenants/shop/lock").TryAcquireAsync());
        Assert.Same(shop.Current, shop.Current);
        Assert.Equal(_source.Current.SessionId, shop.Current.SessionId);

        await _server.ExpireSessionAsync(_source.Current);
        await Eventually.TrueAsync(() => !held.IsHeld, "the lock is lost with the session");
        await using CoordHandle next = await shop.CreateLock("/lock").AcquireAsync();
        await shop.DisposeAsync();
        Assert.True(next.IsHeld);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
