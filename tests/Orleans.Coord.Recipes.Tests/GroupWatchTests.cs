using Orleans.Coord.Jute;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>A group's watcher reads only what has changed. Its session runs through a proxy, which counts.</summary>
public sealed class GroupWatchTests : WithOneServer, IDisposable
{
    private const int Size = 100;
    private static readonly Acl[] Hidden = [new(Permissions.Write, "world", "anyone")];

    private FaultProxy? _proxy;

    private FaultProxy Proxy => _proxy ??= new(Server.ConnectionString);

    public void Dispose() => _proxy?.Dispose();

    [Theory]
    [InlineData(3)]
    [InlineData(Size)]
    public async Task A_join_costs_a_watcher_two_reads_and_a_leave_one(int size)
    {
        await FillAsync(size);
        await using CoordDataSource watcher = NewWatcher();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        (int Members, int Stats, int Lists, int Histories) before = Reads();
        for (int round = 0; round < 10; round++)
        {
            await using (await new CoordGroup(Other, "/g").JoinAsync("guest", Bytes("new")))
            {
                await SeesTheGroupAsync(lists);
            }

            await SeesTheGroupAsync(lists);
        }

        Assert.Equal((before.Members + 10, before.Stats + 20, 1, 0), Reads());
    }

    [Fact]
    public async Task With_a_replaced_client_a_join_costs_one_read_of_a_member_and_no_list()
    {
        await FillAsync(Size);
        (ICoordClient client, CountingClient counts) = CountingClient.Of(await Source.GetAsync());
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists =
            new CoordGroup(client, "/g").WatchMembersAsync().GetAsyncEnumerator();
        await SeesTheGroupAsync(lists);
        for (int member = 0; member < 10; member++)
        {
            await new CoordGroup(Other, "/g").JoinAsync($"m{member}-new", Bytes("new"));
            await SeesTheGroupAsync(lists);
        }

        await Eventually.TrueAsync(
            () => (counts[nameof(ICoordClient.TryGetAsync)], counts.Listed) == (Size + 10, Size),
            "each member was read once, and the group was listed once after the watch was set");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task It_sees_members_that_leave_come_back_change_or_hide_and_a_group_that_begins_again(bool isReplaced)
    {
        await FillAsync(Size);
        ICoordClient client = await Source.GetAsync();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists =
            new CoordGroup(isReplaced ? CountingClient.Of(client).Client : client, "/g").WatchMembersAsync()
                .GetAsyncEnumerator();
        Func<Task>[] changes =
        [
            () => Other.DeleteAsync("/g/m1"),
            () => Other.CreateTransaction().Delete("/g/m2").Create("/g/m2", Bytes("again")).CommitAsync(),
            () => Other.CreateTransaction().Set("/g/m3", Bytes("changed")).Create("/g/m3/below").Delete("/g/m4")
                .CommitAsync(),
            () => Other.CreateAsync("/g/hidden", acl: Hidden),
            () => Other.DeleteAsync("/g/hidden"),
            () => Other.CreateTransaction().Create("/g/seen").Create("/g/hidden", acl: Hidden).CommitAsync(),
            () => Other.CreateTransaction().Delete("/g/hidden").Delete("/g/seen").CommitAsync(),
            () => Task.WhenAll(Other.DeleteAsync("/g/m5"), Task.FromResult(Server.DropConnections())),
            () => Other.DeleteRecursiveAsync("/g"),
            () => FillAsync(1),
            () => Other.CreateTransaction().Delete("/g/m0").Delete("/g").Create("/g").Create("/g/new").CommitAsync(),
        ];
        await SeesTheGroupAsync(lists);
        foreach (Func<Task> change in changes)
        {
            await change();
            await SeesTheGroupAsync(lists);
        }
    }

    [Fact]
    public async Task A_transaction_shows_whole_if_its_events_arrive_apart()
    {
        await FillAsync(1);
        await using CoordDataSource watcher = NewWatcher();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        Task<bool> next = await InterruptAsync(
            lists, Other.CreateTransaction().Delete("/g/m0").Create("/g/successor"));
        Proxy.Resume();
        await SeesTheGroupAsync(lists, next);
    }

    [Fact]
    public async Task A_transaction_that_ends_with_new_data_shows_whole()
    {
        await FillAsync(2);
        await using CoordDataSource watcher = NewWatcher();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        Task<bool> next = await InterruptAsync(
            lists, Other.CreateTransaction().Delete("/g/m0").Set("/g/m1", Bytes("changed")));
        Proxy.Resume();
        await SeesTheGroupAsync(lists, next);
    }

    [Fact]
    public async Task A_member_that_was_private_shows_its_data_in_the_next_list()
    {
        await FillAsync(1);
        await Other.CreateAsync("/g/private", Bytes("late"), acl: [new(Permissions.Admin, "world", "anyone")]);
        await using CoordDataSource watcher = NewWatcher();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        await Other.SetAclAsync("/g/private", [new(Permissions.All, "world", "anyone")]);
        await Other.DeleteAsync("/g/m0");
        await SeesTheGroupAsync(lists);
    }

    [Fact]
    public async Task Members_that_join_during_its_reads_do_not_hold_a_list_back()
    {
        await FillAsync(1);
        await using CoordDataSource watcher = NewWatcher();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        Proxy.StallRequests();
        Task<bool> next = await InterruptAsync(lists, Other.CreateTransaction().Create("/g/m1"));
        await Other.CreateAsync("/g/m2");
        Proxy.Resume();
        Assert.True(await next.Soon());
        Assert.Equal(["m0", "m1"], lists.Current.Select(static member => member.Id));
        await SeesTheGroupAsync(lists);
        Assert.Equal((1, 0), (Reads().Lists, Reads().Histories));
    }

    [Fact]
    public async Task After_a_lost_connection_it_reads_only_what_it_has_missed()
    {
        await FillAsync(Size);
        await using CoordDataSource watcher = NewWatcher();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        int before = Reads().Members;
        Task<bool> next = await InterruptAsync(lists, Other.CreateTransaction().Delete("/g/m0").Create("/g/new"));
        await Other.DeleteAsync("/g/m1");
        await Other.SetAsync("/g/m2", Bytes("changed"));
        Proxy.Cut();
        await SeesTheGroupAsync(lists, next);

        // The new connection also reads the server's extensions.
        Assert.Equal((before + 3, 1), (Reads().Members, Reads().Lists));
    }

    [Fact]
    public async Task If_its_session_expires_during_a_read_it_goes_on_with_the_next()
    {
        await FillAsync(Size);
        await using CoordDataSource watcher = NewWatcher();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        Task<bool> next = await InterruptAsync(lists, Other.CreateTransaction().Delete("/g/m0").Create("/g/new"));
        await Server.ExpireSessionAsync(watcher.Current.SessionId);
        await Other.DeleteAsync("/g/m1");
        Proxy.Cut();
        await SeesTheGroupAsync(lists, next);
        await Other.DeleteAsync("/g/m2");
        await SeesTheGroupAsync(lists);
    }

    [Fact]
    public async Task A_consumer_that_was_too_slow_for_the_events_gets_the_last_list()
    {
        await FillAsync(Size);
        await using CoordDataSource watcher = NewWatcher(bufferCapacity: 4);
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists = await WatchAsync(watcher);
        for (int member = 0; member < 10; member++)
        {
            await Other.DeleteAsync($"/g/m{member}");
        }

        await watcher.Current.SyncAsync();
        await SeesTheGroupAsync(lists);
        Assert.Equal(1, Reads().Lists);
    }

    [Fact]
    public async Task A_member_leaves_without_a_sync_or_a_read()
    {
        await using CoordDataSource member = NewWatcher();
        await (await member.CreateGroup("/g").JoinAsync("me")).DisposeAsync();
        Assert.Null(await Other.ExistsAsync("/g/me"));
        Assert.Equal((0, 0), (Proxy.Requests((int)OpCode.Sync), Reads().Stats));
    }

    [Fact]
    public async Task A_directory_parses_an_instance_once()
    {
        CoordServiceDirectory directory = Source.CreateServiceDirectory();
        await using CoordRegistration first = directory.Register("billing", new("a", "192.0.2.1", 80));
        await first.WaitAsync();
        await using IAsyncEnumerator<IReadOnlyList<ServiceInstance>> lists =
            directory.WatchAsync("billing").GetAsyncEnumerator();
        ServiceInstance before = Assert.Single(await lists.NextAsync());
        await using CoordRegistration second = directory.Register("billing", new("b", "192.0.2.2", 80));
        Assert.Same(before, (await lists.NextAsync())[0]);
    }

    private CoordDataSource NewWatcher(int bufferCapacity = 1000) => Server.CreateDataSource(options =>
    {
        PatientClient.Configure(options);
        options.ConnectionString = Proxy.Address;
        options.WatchBufferCapacity = bufferCapacity;
    });

    private (int Members, int Stats, int Lists, int Histories) Reads() => (
        Proxy.Requests((int)OpCode.GetData), Proxy.Requests((int)OpCode.Exists),
        Proxy.Requests((int)OpCode.GetChildren2), Proxy.Requests((int)OpCode.GetChanges));

    private async Task FillAsync(int size)
    {
        CoordTransaction all = Other.CreateTransaction().Create("/g");
        for (int member = 0; member < size; member++)
        {
            all.Create($"/g/m{member}", Bytes($"{member}"));
        }

        await all.CommitAsync();
    }

    private async Task<IAsyncEnumerator<IReadOnlyList<GroupMember>>> WatchAsync(CoordDataSource watcher)
    {
        IAsyncEnumerator<IReadOnlyList<GroupMember>> lists =
            watcher.CreateGroup("/g").WatchMembersAsync().GetAsyncEnumerator();
        await SeesTheGroupAsync(lists);
        return lists;
    }

    // The watcher gets only the change's first event. Returns once it has sent a read, which has no answer yet.
    private async Task<Task<bool>> InterruptAsync(
        IAsyncEnumerator<IReadOnlyList<GroupMember>> lists, CoordTransaction change)
    {
        int before = Reads().Members + Reads().Stats;
        Proxy.StallAfterEvents = Proxy.Events + 1;
        Task<bool> next = lists.MoveNextAsync().AsTask();
        await change.CommitAsync();
        await Eventually.TrueAsync(() => Reads().Members + Reads().Stats > before, "the watcher has sent a read");
        return next;
    }

    private async Task SeesTheGroupAsync(IAsyncEnumerator<IReadOnlyList<GroupMember>> lists, Task<bool>? next = null)
    {
        Assert.True(await (next ?? lists.MoveNextAsync().AsTask()).Soon());
        Assert.Equal(Describe(await new CoordGroup(Other, "/g").GetMembersAsync()), Describe(lists.Current));

        static IEnumerable<(string, string, long)> Describe(IReadOnlyList<GroupMember> members) =>
            members.Select(static member => (member.Id, Text(member.Data), member.FencingToken));
    }
}
