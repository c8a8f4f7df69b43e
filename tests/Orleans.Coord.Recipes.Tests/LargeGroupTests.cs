namespace Orleans.Coord.Recipes.Tests;

/// <summary>A watcher of a large group reads only what has changed.</summary>
public sealed class LargeGroupTests : WithOneServer
{
    private const int Size = 100;

    [Fact]
    public async Task A_join_costs_a_watcher_one_read_and_no_list()
    {
        await FillAsync();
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

    [Fact]
    public async Task It_sees_members_that_leave_come_back_change_or_hide_and_a_group_that_begins_again()
    {
        await FillAsync();
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists =
            Source.CreateGroup("/g").WatchMembersAsync().GetAsyncEnumerator();
        Func<Task>[] changes =
        [
            () => Other.DeleteAsync("/g/m1"),
            () => Other.CreateTransaction().Delete("/g/m2").Create("/g/m2", Bytes("again")).CommitAsync(),
            () => Other.CreateTransaction().Set("/g/m3", Bytes("changed")).Create("/g/m3/below").Delete("/g/m4")
                .CommitAsync(),
            () => Other.CreateAsync("/g/hidden", acl: [new(Permissions.Write, "world", "anyone")]),
            () => Other.DeleteAsync("/g/hidden"),
            () => Task.WhenAll(Other.DeleteAsync("/g/m5"), Task.FromResult(Server.DropConnections())),
            () => Other.DeleteRecursiveAsync("/g"),
            FillAsync,
        ];
        await SeesTheGroupAsync(lists);
        foreach (Func<Task> change in changes)
        {
            await change();
            await SeesTheGroupAsync(lists);
        }
    }

    private async Task FillAsync()
    {
        CoordTransaction all = Other.CreateTransaction().Create("/g");
        for (int member = 0; member < Size; member++)
        {
            all.Create($"/g/m{member}", Bytes($"{member}"));
        }

        await all.CommitAsync();
    }

    private async Task SeesTheGroupAsync(IAsyncEnumerator<IReadOnlyList<GroupMember>> lists)
    {
        Assert.True(await lists.MoveNextAsync().AsTask().Soon());
        Assert.Equal(Describe(await new CoordGroup(Other, "/g").GetMembersAsync()), Describe(lists.Current));

        static IEnumerable<(string, string, long)> Describe(IReadOnlyList<GroupMember> members) =>
            members.Select(static member => (member.Id, Text(member.Data), member.FencingToken));
    }
}
