namespace Orleans.Coord.Recipes.Tests;

/// <summary>A token, a version and a guard belong to one znode, and never pass for another.</summary>
public sealed class SameZnodeTests : WithOneServer
{
    [Fact]
    public async Task A_multi_lock_has_no_token_above_that_of_the_next_holder()
    {
        CoordHandle first = await new CoordLock(Other, "/b").AcquireAsync();
        Task<CoordMultiHandle> asking = Source.CreateMultiLock(["/a", "/b"]).AcquireAsync();
        await ChildrenAsync("/b", 2);
        Task<CoordHandle> waiting = new CoordLock(Other, "/a").AcquireAsync();
        await ChildrenAsync("/a", 2);
        await first.DisposeAsync();
        CoordMultiHandle both = await asking.Soon();
        await both.DisposeAsync();
        await using CoordHandle next = await waiting.Soon();

        Assert.True(both.FencingTokenOf("/a") < next.FencingToken);
        Assert.True(both.FencingTokenOf("/b") > first.FencingToken);
        Assert.Throws<ArgumentException>(() => both.FencingTokenOf("/c"));
        Assert.DoesNotContain(typeof(CoordMultiHandle).GetProperties(), static p => p.PropertyType == typeof(long));
    }

    [Fact]
    public async Task A_multi_lock_takes_a_lock_again_that_it_lost_while_it_waited_for_another()
    {
        CoordHandle first = await new CoordLock(Other, "/b").AcquireAsync();
        Task<CoordMultiHandle> asking = Source.CreateMultiLock(["/a", "/b"]).AcquireAsync();
        await ChildrenAsync("/b", 2);
        await Other.DeleteRecursiveAsync("/a");
        await first.DisposeAsync();
        await using CoordMultiHandle both = await asking.Soon();
        Assert.True((await both.CreateGuardedTransaction().TryCommitAsync()).Committed);
    }

    [Fact]
    public async Task A_value_that_was_replaced_is_not_overwritten()
    {
        CoordValue value = Source.CreateValue("/v");
        await value.SetAsync(Bytes("old"));
        ZnodeData read = (await value.GetAsync())!;
        await Other.CreateTransaction().Delete("/v").Create("/v", Bytes("new")).CommitAsync();

        Assert.False(await value.TrySetAsync(Bytes("mine"), read));
        TransactionOutcome refused = await Other.CreateTransaction()
            .Create("/x").CheckUnchanged("/v", read.Stat).Create("/y").TryCommitAsync();
        Assert.Equal((CoordErrorCode.BadVersion, 1), (refused.Code, refused.FailedIndex));
        ZnodeData now = await Other.GetAsync("/v");
        Assert.Equal("new", Text(now.Data));
        Assert.Equal(
            [new CheckResult("/v"), new CreateResult("/y")],
            await Other.CreateTransaction().CheckUnchanged("/v", now.Stat).Create("/y").CommitAsync());
    }

    [Fact]
    public async Task A_member_whose_name_has_passed_to_another_cannot_write()
    {
        await using CoordHandle old = await Source.CreateGroup("/g").JoinAsync("me");
        await Other.CreateTransaction().Delete("/g/me").Create("/g/me", mode: CreateMode.Ephemeral).CommitAsync();
        Assert.Equal(0, (await old.CreateGuardedTransaction().Create("/x").TryCommitAsync()).FailedIndex);
    }

    [Fact]
    public async Task Only_the_consumer_that_has_the_claim_completes_an_entry()
    {
        await Source.CreateQueue("/q").EnqueueAsync(default);
        await using QueueItem old = await Source.CreateQueue("/q").TakeAsync();
        await Other.DeleteRecursiveAsync("/q/taken");
        await using QueueItem next = await new CoordQueue(Other, "/q").TakeAsync();

        Assert.Equal(0, (await Assert.ThrowsAsync<TransactionFailedException>(() => old.CompleteAsync())).FailedIndex);
        await next.CompleteAsync();
    }
}
