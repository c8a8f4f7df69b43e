using static Orleans.Coord.Client.Tests.Bodies;

namespace Orleans.Coord.Client.Tests.WithServer;

/// <summary>
/// The rarer parts of the protocol against a real server, which knows the SASL user <c>dotnet</c> as
/// <c>tests/interop/clients/dotnet_client.py</c> starts it.
/// </summary>
public sealed class ProtocolServerTests : IAsyncLifetime
{
    private readonly string _root = $"/protocol-tests-{Guid.NewGuid():N}";
    private CoordClient _client = null!;

    private static string Server => Environment.GetEnvironmentVariable(ServerFactAttribute.Variable) ?? "";

    public async ValueTask InitializeAsync()
    {
        if (Server.Length > 0)
        {
            _client = await TestServer.ConnectAsync(Server);
            await _client.EnsurePathAsync(_root);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
        {
            await _client.DeleteRecursiveAsync(_root);
            await _client.DisposeAsync();
        }
    }

    [ServerFact]
    public async Task A_client_with_another_root_sees_and_makes_all_below_it()
    {
        CoordClient shop = _client.WithRoot(_root).WithRoot("/shop");
        await shop.EnsurePathAsync("/");
        Watched<Stat?> missing = await shop.ExistsAndWatchAsync("/a");
        Watched<Stat?> same = await _client.ExistsAndWatchAsync(_root + "/shop/a");
        await using IAsyncEnumerator<WatchEvent> below =
            shop.WatchAsync("/", WatchScope.Subtree).GetAsyncEnumerator();
        Assert.Equal((WatchEventKind.Resync, "/"), Of(await below.NextAsync()));

        Assert.Equal("/a", (await shop.CreateAsync("/a", Bytes("1"))).Path);
        Assert.Equal((WatchEventKind.Created, "/a"), Of(await missing.Changed.Soon()));
        Assert.Equal((WatchEventKind.Created, _root + "/shop/a"), Of(await same.Changed.Soon()));
        Assert.Equal((WatchEventKind.Created, "/a"), Of(await below.NextAsync()));
        Assert.Equal("1", (await _client.GetAsync(_root + "/shop/a")).Text());

        IReadOnlyList<TransactionResult> results =
            await shop.CreateTransaction().Create("/a/s-", mode: CreateMode.EphemeralSequential).CommitAsync();
        Assert.Equal("/a/s-0000000000", results[0].Path);
        Assert.Equal(["/a/s-0000000000"], await shop.GetEphemeralsAsync());
        Assert.Equal("/x", (await Assert.ThrowsAsync<CoordException>(() => shop.GetAsync("/x"))).Path);
        await shop.DisposeAsync();
        Assert.NotNull(await _client.ExistsAsync(_root));
    }

    [ServerFact]
    public async Task A_list_is_replaced_only_in_the_version_that_was_read()
    {
        string path = _root + "/acl";
        await _client.CreateAsync(path);
        ZnodeAcl read = await _client.GetAclAsync(path);
        Assert.True((await _client.TrySetAclAsync(path, [Acl.Open], read.Stat.Aversion)).Succeeded);
        Assert.Equal(
            CoordErrorCode.BadVersion, (await _client.TrySetAclAsync(path, [Acl.Open], read.Stat.Aversion)).Code);
        Assert.Equal(CoordErrorCode.NoNode, (await _client.TrySetAclAsync(path + "x", [Acl.Open])).Code);
    }

    [ServerFact]
    public async Task Watches_are_taken_back_and_who_waits_is_told()
    {
        string path = _root + "/watched";
        await _client.CreateAsync(path);
        Watched<ZnodeData?> data = await _client.GetAndWatchAsync(path);
        Watched<ZnodeChildren?> children = await _client.GetChildrenAndWatchAsync(path);
        await _client.RemoveWatchesAsync(path);
        Assert.Equal((WatchEventKind.Resync, path), Of(await data.Changed.Soon()));
        Assert.Equal((WatchEventKind.Resync, path), Of(await children.Changed.Soon()));
        await _client.RemoveWatchesAsync(path);

        await using IAsyncEnumerator<WatchEvent> stream = _client.WatchAsync(path).GetAsyncEnumerator();
        Assert.Equal(WatchEventKind.Resync, (await stream.NextAsync()).Kind);
        await _client.RemoveWatchesAsync(path);
        await _client.SetAsync(path, Bytes("2"));
        Assert.Equal((WatchEventKind.DataChanged, path), Of(await stream.NextAsync()));
    }

    [ServerFact]
    public async Task The_configuration_is_read_whatever_the_root_and_changed_only_by_who_may()
    {
        CoordClient below = _client.WithRoot(_root);
        CoordEnsemble ensemble = await below.GetConfigAsync();
        await using IAsyncEnumerator<CoordEnsemble> changes = below.WatchConfigAsync().GetAsyncEnumerator();
        CoordEnsemble first = await changes.NextAsync();
        Assert.Equal(ensemble.Version, first.Version);
        Assert.Equal(ensemble.Members, first.Members);
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() => below.ReconfigAsync(leaving: [77]));
        CoordErrorCode[] refusals =
            [CoordErrorCode.ReconfigDisabled, CoordErrorCode.NoAuth, CoordErrorCode.Unimplemented];
        Assert.Contains(refused.Code, refusals);
    }

    [ServerFact]
    public async Task A_SASL_user_logs_in_without_sending_the_password()
    {
        await using CoordClient user = await LoginAsync("a-secret-word");
        string path = _root + "/mine";
        await user.CreateAsync(path, acl: [new(Permissions.All, "sasl", "dotnet")]);
        await _client.SyncAsync(path);
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() => _client.GetAsync(path));
        Assert.Equal(CoordErrorCode.NoAuth, refused.Code);
        await user.SetAclAsync(path, [Acl.Open]);
    }

    [ServerFact]
    public async Task A_SASL_user_with_another_password_gets_no_session()
    {
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() => LoginAsync("guessed"));
        Assert.Equal(CoordErrorCode.AuthFailed, refused.Code);
    }

    private static Task<CoordClient> LoginAsync(string password) => CoordClient.ConnectAsync(new CoordClientOptions
    {
        ConnectionString = Server,
        ConnectTimeout = Eventually.Patience,
        Auth = { CoordAuth.Sasl("dotnet", password) },
    });

    private static (WatchEventKind Kind, string Path) Of(WatchEvent what) => (what.Kind, what.Path);
}
