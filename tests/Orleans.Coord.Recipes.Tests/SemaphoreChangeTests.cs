namespace Orleans.Coord.Recipes.Tests;

/// <summary>A deployment changes a semaphore's number of places, while old and new instances run.</summary>
public sealed class SemaphoreChangeTests : WithOneServer
{
    [Fact]
    public async Task No_call_fails_and_at_most_the_larger_number_holds_it()
    {
        CoordSemaphore[] instances = [Source.CreateSemaphore("/s", 5), new CoordSemaphore(Other, "/s", 8)];
        await Task.WhenAll(Enumerable.Range(0, 24).Select(async caller =>
        {
            for (int round = 0; round < 10; round++)
            {
                CoordSemaphore semaphore = instances[caller % 2];
                await using CoordHandle? place =
                    await semaphore.TryAcquireAsync(caller % 3 == 0 ? TimeSpan.Zero : Eventually.Patience);
                Assert.InRange((await Other.ExistsAsync("/s"))?.NumChildren ?? 0, 0, 8);
            }
        })).Soon();

        CoordHandle[] all = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => instances[1].AcquireAsync())).Soon();
        Assert.All(all, static place => Assert.True(place.IsHeld));
        Assert.Null(await instances[1].TryAcquireAsync());
    }

    [Fact]
    public async Task One_attempt_does_not_wait_behind_a_waiter_with_fewer_places()
    {
        CoordSemaphore old = Source.CreateSemaphore("/s", 1);
        CoordHandle holder = await old.AcquireAsync();
        Task<CoordHandle> waiter = old.AcquireAsync();
        await ChildrenAsync("/s-__lock__", 1);

        Assert.Null(await new CoordSemaphore(Other, "/s", 8).TryAcquireAsync().Soon());
        await holder.DisposeAsync();
        await using CoordHandle next = await waiter.Soon();
        Assert.NotNull(await new CoordSemaphore(Other, "/s", 8).TryAcquireAsync());
    }
}
