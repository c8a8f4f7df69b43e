using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Orleans clients can activate only so many grains.</summary>
/// <param name="grid">A grid of its own, because grains of other tests would free places at any time.</param>
public sealed class GrainPlacesTests(TestGrid grid) : IClassFixture<TestGrid>
{
    [Fact]
    public async Task Without_a_place_sessions_and_streams_are_refused_and_znodes_end_after_their_calls()
    {
        IGrainFactory grains = grid.Silo(0).GetRequiredService<IGrainFactory>();
        LocalReplicas replicas = grid.Silo(0).GetRequiredService<LocalReplicas>();
        GrainPlaces[] kinds = [replicas.Sessions, replicas.Streams, replicas.Znodes];
        List<GrainPlace> taken = [.. kinds.SelectMany(static kind => TakeAllBut(kind, 0))];
        long refusals = replicas.Refusals.Count;
        try
        {
            ReplicaRefusedException refused = await Assert.ThrowsAsync<ReplicaRefusedException>(
                () => grains.GetGrain<ISessionGrain>(Guid.NewGuid()).SendAsync(1, 0, []));
            Assert.Contains($"{CoordLimits.MaxGrains} sessions", refused.Message);
            IZnodeGrain znode = grains.GetGrain<IZnodeGrain>("/without-a-place");
            ZnodeException throttled = await Assert.ThrowsAsync<ZnodeException>(
                async () => await grains.GetGrain<IZnodeWatchGrain>(Guid.NewGuid())
                    .ReadAsync("/", ZnodeScope.Znode, 0, CancellationToken.None).FirstAsync());
            Assert.Equal(CoordErrorCode.ThrottledOp, throttled.Code);
            Assert.Equal(refusals + 2, replicas.Refusals.Count);
            Assert.Null(await znode.ExistsAsync());
            await grains.GetGrain<IZnodeBatchGrain>(4711).ReadAsync([ZnodeRead.Stat("/")]);
            IZnodeBatchGrain batch = grains.GetGrain<IZnodeBatchGrain>(4711);
            await Eventually.TrueAsync(
                async () => !await IsActiveAsync(znode) && !await IsActiveAsync(batch),
                "the znode's and the batch's grain end");
        }
        finally
        {
            taken.ForEach(static place => place.Dispose());
        }

        Assert.Null(await grains.GetGrain<IZnodeGrain>("/without-a-place").ExistsAsync());
        Assert.True(await IsActiveAsync(grains.GetGrain<IZnodeGrain>("/without-a-place")));
    }

    [Fact]
    public async Task Overlapping_calls_for_a_grain_without_a_place_all_succeed()
    {
        IZnodeGrain znode = grid.Client.GetGrain<IZnodeGrain>("/placeless".PadRight(2000, 'p'));
        await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            for (int i = 0; i < 30; i++)
            {
                Assert.Null(await znode.ExistsAsync(0));
            }
        }));
    }

    [Fact]
    public async Task A_late_call_for_a_stream_that_is_gone_takes_no_place()
    {
        GrainPlaces places = grid.Silo(1).GetRequiredService<LocalReplicas>().Streams;
        int before = places.Taken;
        await grid.Silo(1).GetRequiredService<IGrainFactory>().GetGrain<IZnodeWatchGrain>(Guid.NewGuid())
            .Cast<IAsyncEnumerableGrainExtension>().MoveNext<ZnodeChanges>(Guid.NewGuid());
        Assert.Equal(before, places.Taken);
    }

    [Fact]
    public async Task Grains_of_batches_take_places_and_those_of_long_paths_do_not_stay()
    {
        IGrainFactory grains = grid.Silo(1).GetRequiredService<IGrainFactory>();
        string[] keys = ["/".PadRight(100_000, 'k'), new('k', 100_000)];
        await grains.GetGrain<IZnodeGrain>(keys[0]).ExistsAsync();
        await Assert.ThrowsAsync<ZnodeException>(() => grains.GetGrain<IZnodeGrain>(keys[1]).SetAsync([]));
        foreach (string key in keys)
        {
            await Eventually.TrueAsync(
                async () => !await IsActiveAsync(grains.GetGrain<IZnodeGrain>(key)), "the grain to end");
        }

        for (int key = 0; key < 500; key++)
        {
            await grains.GetGrain<IZnodeBatchGrain>(10_000 + key).ReadAsync([ZnodeRead.Stat("/")]);
        }

        Assert.InRange(grid.Silo(1).GetRequiredService<LocalReplicas>().Znodes.Taken, 500, int.MaxValue);
    }

    [Fact]
    public async Task A_grain_carries_one_stream()
    {
        IGrainFactory grains = grid.Silo(1).GetRequiredService<IGrainFactory>();
        long now = await grains.GetGrain<IZnodeGrain>("/").SyncAsync();
        IZnodeWatchGrain grain = grains.GetGrain<IZnodeWatchGrain>(Guid.NewGuid());
        using var end = new CancellationTokenSource();
        Task<ZnodeChanges>[] streams = [.. Enumerable.Range(0, 2).Select(
            _ => grain.ReadAsync("/never", ZnodeScope.Znode, now, end.Token).LastAsync(end.Token).AsTask())];
        ZnodeException refused = await Assert.ThrowsAsync<ZnodeException>(() => Task.WhenAny(streams).Unwrap());
        Assert.Contains("Use a new key", refused.Message, StringComparison.Ordinal);
        await end.CancelAsync();
    }

    [Theory]
    [InlineData(1, 4_096)]
    [InlineData(128, 16_384)]
    [InlineData(512, CoordLimits.MaxGrains)]
    [InlineData(0, CoordLimits.MaxGrains)]
    public void A_small_silo_has_fewer_places(long mebibytes, int places) =>
        Assert.Equal(places, new LocalReplicas(default) { MaxUnreadBytes = mebibytes << 20 }.Streams.Limit);

    // Orleans' detailed statistics leave out stateless workers.
    private async Task<bool> IsActiveAsync(IAddressable grain) =>
        await grid.Client.GetGrain<IManagementGrain>(0).GetGrainActivationCount((GrainReference)grain) > 0;

    private static List<GrainPlace> TakeAllBut(GrainPlaces places, int left)
    {
        List<GrainPlace> taken = [];
        while (places.Taken < CoordLimits.MaxGrains - left)
        {
            taken.Add(new GrainPlace(places));
            taken[^1].TryTake(client: taken.Count);
        }

        return taken;
    }
}
