using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Znodes as grains.</summary>
[Collection(nameof(TestGrid))]
public sealed class ZnodeGrainTests(TestGrid grid)
{
    [Fact]
    public async Task A_znode_is_created_read_changed_and_deleted()
    {
        IZnodeGrain znode = grid.Client.GetGrain<IZnodeGrain>("/config");
        ZnodeCreated created = await znode.CreateAsync("1"u8.ToArray());
        Assert.Equal("/config", created.Path);
        ZnodeValue value = await znode.GetAsync();
        Assert.Equal("1"u8, value.Data);
        Assert.Equal((created.Zxid, 0, 1), (value.Stat.Czxid, value.Stat.Version, value.Stat.DataLength));
        Stat stat = await znode.SetAsync("22"u8.ToArray(), version: 0);
        Assert.True(stat.Mzxid > created.Zxid);
        Assert.Equal((stat, stat), ((await znode.ExistsAsync())!.Value, (await znode.GetAsync()).Stat));
        Assert.Equal((1, 2), (stat.Version, stat.DataLength));
        Assert.True(await znode.DeleteAsync(version: 1) > stat.Mzxid);
        Assert.Null(await znode.ExistsAsync());
    }

    [Fact]
    public async Task A_read_at_any_silo_sees_what_was_acknowledged_at_another()
    {
        await Znode(0, "/seen").CreateAsync([]);
        for (int i = 0; i < 50; i++)
        {
            byte[] data = Encoding.ASCII.GetBytes($"{i}");
            await Znode(i % 3, "/seen").SetAsync(data);
            Assert.Equal(data, (await Znode((i + 1) % 3, "/seen").GetAsync()).Data);
        }
    }

    [Fact]
    public async Task A_short_read_does_not_wait_behind_long_ones()
    {
        await Znode(0, "/long").CreateAsync([]);
        IZnodeBatchGrain batch = grid.Silo(0).GetRequiredService<IGrainFactory>().GetGrain<IZnodeBatchGrain>(0);
        for (int i = 0; i < 5; i++)
        {
            await batch.WriteAsync([.. Enumerable.Range(0, 1000).Select(n => ZnodeWrite.Create($"/long/{i}-{n}", []))]);
        }

        // On a busy machine this thread may be held up until the lists are there. Then once more.
        await Eventually.TrueAsync(async () =>
        {
            Task lists = Task.WhenAll(Enumerable.Range(0, 200).Select(_ => Znode(0, "/long").GetChildrenAsync()));
            Task read = Znode(0, "/").GetAsync();
            bool isFirst = await Task.WhenAny(read, lists) == read;
            await lists;
            return isFirst;
        }, "the short read is answered before the lists");
        await Znode(0, "/long").DeleteSubtreeAsync();
    }

    // Each answer needs the client's whole share, which is free again once Orleans has written the one before.
    [Fact]
    public async Task Large_answers_follow_each_other()
    {
        byte[] data = new byte[900_000];
        long created = (await Znode(0, "/large-answers").CreateAsync(data)).Zxid;
        IZnodeGrain znode = grid.Client.GetGrain<IZnodeGrain>("/large-answers");
        ZnodeValue[] values = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => znode.GetAsync(created)));
        Assert.All(values, value => Assert.Equal(data.Length, value.Data.Length));
        await znode.DeleteAsync();
    }

    [Fact]
    public async Task A_read_that_names_a_zxid_sees_at_least_that()
    {
        await Znode(0, "/least").CreateAsync([]);
        for (int i = 0; i < 50; i++)
        {
            long zxid = (await Znode(0, "/least").SetAsync(Encoding.ASCII.GetBytes($"{i}"))).Mzxid;
            ZnodeValue value = await Znode(2, "/least").GetAsync(atLeast: zxid);
            Assert.True(value.Zxid >= zxid);
            Assert.Equal($"{i}", Encoding.ASCII.GetString(value.Data));
        }
    }

    [Fact]
    public async Task Children_are_listed_and_numbered()
    {
        await Znode(0, "/parent").CreateAsync([]);
        ZnodeCreated first = await Znode(1, "/parent/n-").CreateAsync([], ZnodeCreateMode.PersistentSequential);
        ZnodeCreated second = await Znode(2, "/parent/n-").CreateAsync([], ZnodeCreateMode.PersistentSequential);
        Assert.Equal(["/parent/n-0000000000", "/parent/n-0000000001"], [first.Path, second.Path]);
        ZnodeNames names = await Znode(0, "/parent").GetChildrenAsync();
        Assert.Equal(["n-0000000000", "n-0000000001"], names.Names.Order());
        Assert.Equal(2, names.Stat.NumChildren);
    }

    [Fact]
    public async Task Containers_and_znodes_with_a_time_to_live_go_by_themselves()
    {
        await Znode(0, "/container").CreateAsync([], ZnodeCreateMode.Container);
        ZnodeCreated below = await Znode(2, "/container/").CreateAsync([], ZnodeCreateMode.PersistentSequential);
        Assert.Equal("/container/0000000000", below.Path);
        ZnodeCreated timed = await Znode(1, "/timed-").CreateAsync(
            [], ZnodeCreateMode.PersistentSequentialWithTtl, timeToLive: TimeSpan.FromMilliseconds(1));
        Assert.StartsWith("/timed-0", timed.Path, StringComparison.Ordinal);
        await Znode(1, "/staying").CreateAsync(
            [], ZnodeCreateMode.PersistentWithTtl, timeToLive: TimeSpan.FromHours(1));
        await UntilGoneAsync(timed.Path);
        Assert.NotNull(await Znode(0, "/container").ExistsAsync());
        await Znode(1, below.Path).DeleteAsync();
        await UntilGoneAsync("/container");
        Assert.NotNull(await Znode(0, "/staying").ExistsAsync());
    }

    [Fact]
    public async Task An_ephemeral_znode_is_refused_with_a_word_about_sessions()
    {
        foreach (int mode in (int[])[1, 3])
        {
            var refusal = await Assert.ThrowsAsync<ZnodeException>(
                () => Znode(0, "/ephemeral").CreateAsync([], (ZnodeCreateMode)mode));
            Assert.Equal(CoordErrorCode.BadArguments, refusal.Code);
            Assert.Contains("NewCoordClient", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Ephemeral_children_are_listed_whoever_made_them()
    {
        await using CoordClient session = grid.Client.NewCoordClient(TestGrid.Patient);
        await Znode(0, "/members").CreateAsync([]);
        await Znode(0, "/members/settings").CreateAsync([]);
        await session.CreateAsync("/members/ann", default, CreateMode.Ephemeral);
        ZnodeNames names = await Znode(2, "/members").GetEphemeralsAsync();
        Assert.Equal(["ann"], names.Names);
        Assert.Equal(2, names.Stat.NumChildren);
    }

    [Fact]
    public async Task Subtrees_are_counted_listed_and_deleted()
    {
        foreach (string path in (string[])["/tree", "/tree/a", "/tree/a/b", "/tree/c"])
        {
            Assert.True(await Znode(0, path).EnsureAsync([]) > 0);
        }

        await Znode(0, "/tree").EnsureAsync("other"u8.ToArray());
        Assert.Empty((await Znode(1, "/tree").GetAsync()).Data);
        Assert.Equal(3, await Znode(1, "/tree").GetAllChildrenNumberAsync());
        Assert.Equal(["/tree/a", "/tree/a/b", "/tree/c"], (await Znode(2, "/tree").ListSubtreeAsync()).Order());
        Assert.Single(await Znode(2, "/tree").ListSubtreeAsync(limit: 1));
        Assert.Equal(CoordErrorCode.NotEmpty, await CodeOf(() => Znode(0, "/tree").DeleteSubtreeAsync(limit: 3)));
        await Znode(0, "/tree").DeleteSubtreeAsync(limit: 4);
        Assert.Null(await Znode(1, "/tree").ExistsAsync());
        await Znode(0, "/tree").DeleteSubtreeAsync();
    }

    [Fact]
    public async Task Lists_are_read_and_written_by_their_version()
    {
        IZnodeGrain znode = Znode(0, "/listed");
        await znode.CreateAsync([], acl: [Acl.ReadOnly, new Acl(Permissions.Admin, "world", "anyone")]);
        ZnodeAccess access = await Znode(1, "/listed").GetAclAsync();
        Assert.Equal([Acl.ReadOnly, new Acl(Permissions.Admin, "world", "anyone")], access.Entries);
        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(() => znode.SetAsync([])));
        Assert.Equal(CoordErrorCode.BadVersion, await CodeOf(() => znode.SetAclAsync([Acl.Open], version: 5)));
        Assert.Equal(1, (await znode.SetAclAsync([Acl.Open], access.Stat.Aversion)).Aversion);
        await znode.SetAsync([]);
    }

    [Fact]
    public async Task A_sync_tells_a_zxid_that_later_reads_need_not_ask_for()
    {
        long written = (await Znode(0, "/synced").CreateAsync([])).Zxid;
        long zxid = await Znode(2, "/synced").SyncAsync();
        Assert.True(zxid >= written);
        Assert.NotNull(await Znode(2, "/synced").ExistsAsync(atLeast: zxid));
    }

    [Fact]
    public async Task Refusals_carry_the_code_and_the_path()
    {
        IZnodeGrain missing = grid.Client.GetGrain<IZnodeGrain>("/missing");
        var refusal = await Assert.ThrowsAsync<ZnodeException>(() => missing.GetAsync());
        Assert.Equal(CoordErrorCode.NoNode, refusal.Code);
        Assert.Contains("/missing", refusal.Message, StringComparison.Ordinal);
        await Znode(0, "/there").CreateAsync([]);
        Assert.Equal(CoordErrorCode.NodeExists, await CodeOf(() => Znode(1, "/there").CreateAsync([])));
        Assert.Equal(CoordErrorCode.BadVersion, await CodeOf(() => Znode(1, "/there").SetAsync([], version: 7)));
        Assert.Equal(CoordErrorCode.BadArguments, await CodeOf(() => Znode(1, "/there").SetAsync(new byte[2 << 20])));
        Assert.Equal(0, (await Znode(1, "/there").GetAsync()).Stat.Version);
    }

    [Theory]
    [InlineData("bad path")]
    [InlineData("/ends/")]
    [InlineData("/a//b")]
    [InlineData("/a/../b")]
    [InlineData("/nul\0")]
    [InlineData("/half\ud800")]
    public async Task A_bad_path_is_a_bad_argument_whatever_is_asked(string path)
    {
        IZnodeGrain znode = grid.Client.GetGrain<IZnodeGrain>(path);
        Func<Task>[] calls =
        [
            () => znode.GetAsync(), () => znode.ExistsAsync(), () => znode.GetChildrenAsync(atLeast: 0),
            () => znode.GetEphemeralsAsync(), () => znode.GetAllChildrenNumberAsync(), () => znode.ListSubtreeAsync(),
            () => znode.GetAclAsync(), () => znode.SyncAsync(),
            () => znode.CreateAsync([]), () => znode.EnsureAsync([]),
            () => znode.SetAsync([]), () => znode.SetAclAsync([Acl.Open]), () => znode.DeleteAsync(),
            () => znode.DeleteSubtreeAsync(), () => znode.GetWatchAsync(Guid.NewGuid()),
        ];
        foreach (Func<Task> call in calls)
        {
            var refusal = await Assert.ThrowsAsync<ZnodeException>(call);
            Assert.Equal(CoordErrorCode.BadArguments, refusal.Code);
            Assert.Contains("a path begins with a slash", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task What_makes_no_sense_is_a_bad_argument()
    {
        IZnodeGrain znode = Znode(0, "/sense");
        Func<Task>[] calls =
        [
            () => znode.CreateAsync(null!),
            () => znode.CreateAsync([], (ZnodeCreateMode)9),
            () => znode.CreateAsync([], ZnodeCreateMode.PersistentWithTtl),
            () => znode.CreateAsync([], ZnodeCreateMode.PersistentWithTtl, timeToLive: TimeSpan.Zero),
            () => znode.CreateAsync([], timeToLive: TimeSpan.FromHours(1)),
            () => znode.CreateAsync([], acl: [default]),
            () => znode.CreateAsync([], acl: [new Acl(Permissions.All, "digest", new string('x', 2 << 20))]),
            () => znode.EnsureAsync(null!), () => znode.SetAsync(null!), () => znode.SetAclAsync(null!),
            () => znode.GetAsync(atLeast: -1), () => znode.ListSubtreeAsync(limit: 0),
            () => znode.DeleteSubtreeAsync(limit: -1),
            () => Znode(0, "/" + new string('x', 2 << 20)).GetAsync(),
        ];
        foreach (Func<Task> call in calls)
        {
            Assert.Equal(CoordErrorCode.BadArguments, await CodeOf(call));
        }

        Assert.Equal(CoordErrorCode.InvalidAcl, await CodeOf(() => znode.CreateAsync([], acl: [])));
        Assert.Null(await znode.ExistsAsync());
    }

    [Fact]
    public async Task Many_callers_share_a_silos_sessions()
    {
        await Znode(0, "/shared").CreateAsync([]);
        await Task.WhenAll(Enumerable.Range(0, 300).Select(async i =>
        {
            IZnodeGrain own = Znode(i % 3, $"/shared/{i}");
            await own.CreateAsync(BitConverter.GetBytes(i));
            Assert.Equal(i, BitConverter.ToInt32((await own.GetAsync()).Data));
        }));
        Assert.Equal(300, (await Znode(1, "/shared").GetChildrenAsync()).Names.Length);
    }

    private Task UntilGoneAsync(string path) =>
        Eventually.TrueAsync(async () => await Znode(0, path).ExistsAsync() is null, $"{path} is gone");

    private IZnodeGrain Znode(int silo, string path) =>
        grid.Silo(silo).GetRequiredService<IGrainFactory>().GetGrain<IZnodeGrain>(path);

    private static async Task<CoordErrorCode> CodeOf(Func<Task> call) =>
        (await Assert.ThrowsAsync<ZnodeException>(call)).Code;
}
