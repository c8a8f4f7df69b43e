using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Orleans clients can activate only so many grains.</summary>
[Collection(nameof(TestGrid))]
public sealed class GrainPlacesTests(TestGrid grid)
{
    private static readonly int[] _all = [.. Enumerable.Range(0, CoordLimits.MaxGrains)];

    [Fact]
    public async Task Without_a_place_sessions_and_streams_are_refused_and_znodes_end_after_each_call()
    {
        IGrainFactory grains = grid.Silo(0).GetRequiredService<IGrainFactory>();
        LocalReplicas replicas = grid.Silo(0).GetRequiredService<LocalReplicas>();
        GrainPlaces[] kinds = [replicas.Sessions, replicas.Streams, replicas.Znodes];
        Array.ForEach(kinds, kind => Array.ForEach(_all, _ => kind.TryEnter()));
        (int before, long refusals) = (replicas.Znodes.Taken, replicas.Refusals.Count);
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
            await Eventually.TrueAsync(() => replicas.Znodes.Taken <= before, "the znode's and the batch's grain end");
        }
        finally
        {
            Array.ForEach(kinds, kind => Array.ForEach(_all, _ => kind.Leave()));
        }

        Assert.Null(await grains.GetGrain<IZnodeGrain>("/without-a-place").ExistsAsync());
    }

    [Fact]
    public async Task Grains_of_batches_take_places_and_those_of_long_paths_do_not_stay()
    {
        IGrainFactory grains = grid.Silo(1).GetRequiredService<IGrainFactory>();
        await grains.GetGrain<IZnodeGrain>("/" + new string('k', 100_000)).ExistsAsync();
        await Assert.ThrowsAsync<ZnodeException>(
            () => grains.GetGrain<IZnodeGrain>(new string('k', 100_000)).SetAsync([]));
        RequestContext.Set("large", new byte[CoordLimits.MaxCallContextBytes]);
        await Assert.ThrowsAsync<ZnodeException>(
            () => grid.Client.GetGrain<IZnodeGrain>("/" + new string('r', 100_000)).ExistsAsync());
        RequestContext.Clear();
        await Eventually.TrueAsync(
            async () => !(await grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics())
                .Any(static grain => grain.GrainId.Key.Value.Length > 50_000),
            "the grains to end");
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
}
