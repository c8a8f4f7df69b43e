namespace Orleans.Coord.Server.Tests;

/// <summary>
/// What recipes keep in the background outlives refusals. A right that is taken away for a while stands for all of
/// them, as a full disk or a quota would.
/// </summary>
public sealed class RefusalTests : IAsyncLifetime, IDisposable
{
    private static readonly Acl[] ReadOnly = [new Acl(Permissions.Read | Permissions.Admin, "world", "anyone")];
    private static readonly Acl[] Open = [new Acl(Permissions.All, "world", "anyone")];

    private TestLog _log = null!;
    private CoordTestServer _server = null!;
    private CoordDataSource _source = null!;
    private CoordClient _owner = null!;

    public async Task InitializeAsync()
    {
        _log = new TestLog();
        _server = await CoordTestServer.StartAsync();
        _source = _server.CreateDataSource(options => options.LoggerFactory = _log);
        _owner = await _server.ConnectAsync();
    }

    public void Dispose() => _log.Dispose();

    public async Task DisposeAsync()
    {
        await _owner.DisposeAsync();
        await _source.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_registration_is_there_again()
    {
        await using CoordRegistration here = _source.StartRegistration("/who/ann");
        await here.WaitAsync();
        await RefuseForAWhileAsync("/who");
        await Eventually.TrueAsync(async () => await _owner.ExistsAsync("/who/ann") is not null, "it is there again");
    }

    [Fact]
    public async Task A_lock_counts_as_lost_if_its_znode_cannot_be_watched_and_can_still_be_released()
    {
        CoordHandle held = await new CoordLock(_owner, "/lock").AcquireAsync();
        string znode = "/lock/" + Assert.Single((await _owner.GetChildrenAsync("/lock")).Names);
        await _owner.SetAclAsync(znode, [new Acl(Permissions.Admin, "world", "anyone")]);
        await Eventually.TrueAsync(() => held.HandleLostToken.IsCancellationRequested, "the loss to be told");
        await held.DisposeAsync();
        Assert.Null(await _owner.ExistsAsync(znode));
    }

    [Fact]
    public async Task A_latch_stands_again()
    {
        await using CoordLeaderLatch latch = _source.StartLeaderLatch("/latch", "me");
        await latch.WaitAsync();
        await RefuseForAWhileAsync("/latch");
        await Eventually.TrueAsync(() => latch.IsLeader, "it leads again");
    }

    [Fact]
    public async Task A_latch_that_has_not_led_yet_stands_again()
    {
        await using CoordHandle leader = await new CoordElection(_owner, "/latch", "other").CampaignAsync();
        await using CoordLeaderLatch latch = _source.StartLeaderLatch("/latch", "me");
        await Eventually.TrueAsync(
            async () => (await _owner.GetChildrenAsync("/latch")).Names.Count == 2, "a second candidate");
        await RefuseForAWhileAsync("/latch");
        await leader.DisposeAsync();
        await latch.WaitAsync();
    }

    [Fact]
    public async Task A_cache_is_up_to_date_again()
    {
        await _owner.CreateAsync("/tree");
        await using CoordTreeCache cache = await _source.StartTreeCacheAsync("/tree");
        await _owner.CreateAsync("/tree/secret", acl: [new Acl(Permissions.Admin, "world", "anyone")]);
        await ExpireAndAwaitRefusalAsync();
        Assert.Contains("/tree", cache.Znodes);
        await _owner.SetAclAsync("/tree/secret", Open);
        await Eventually.TrueAsync(() => cache.Znodes.ContainsKey("/tree/secret"), "it has the new znode");
    }

    [Fact]
    public async Task A_name_that_was_taken_over_stays_with_the_new_member()
    {
        await using CoordClient client = await _server.ConnectAsync();
        CoordHandle first = await new CoordGroup(client, "/who").JoinAsync("ann");
        await _owner.DeleteAsync("/who/ann");
        await using CoordHandle second = await new CoordGroup(_owner, "/who").JoinAsync("ann");
        CancellationToken lost = first.HandleLostToken;
        await Eventually.TrueAsync(() => lost.IsCancellationRequested, "the first knows");
        await first.DisposeAsync();
        Assert.NotNull(await _owner.ExistsAsync("/who/ann"));
    }

    private async Task RefuseForAWhileAsync(string path)
    {
        await _owner.SetAclAsync(path, ReadOnly);
        await ExpireAndAwaitRefusalAsync();
        await _owner.SetAclAsync(path, Open);
    }

    private async Task ExpireAndAwaitRefusalAsync()
    {
        await _server.ExpireSessionAsync(await _source.GetAsync());
        await Eventually.TrueAsync(() => _log.Has(1, "refused"), "a refusal");
    }
}
