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
        string[] keys = ["/".PadRight(100_000, 'k'), new('k', 100_000), "/".PadRight(100_000, 'r')];
        await grains.GetGrain<IZnodeGrain>(keys[0]).ExistsAsync();
        await Assert.ThrowsAsync<ZnodeException>(() => grains.GetGrain<IZnodeGrain>(keys[1]).SetAsync([]));
        RequestContext.Set("large", new byte[CoordLimits.MaxCallContextBytes]);
        await Assert.ThrowsAsync<ZnodeException>(() => grid.Client.GetGrain<IZnodeGrain>(keys[2]).ExistsAsync());
        RequestContext.Clear();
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

    // Orleans drops a call that has expired, even if it has just activated a grain for it.
    [Fact]
    public async Task A_grain_that_no_call_reaches_does_not_stay()
    {
        IGrainFactory grains = grid.Silo(1).GetRequiredService<IGrainFactory>();
        Type catalog = typeof(ISiloBuilder).Assembly.GetType("Orleans.Runtime.Catalog", throwOnError: true)!;
        MethodInfo activate = catalog.GetMethod("GetOrCreateActivation")!;
        object?[] arguments = new object?[activate.GetParameters().Length];
        arguments[0] = grains.GetGrain<ISessionGrain>(Guid.NewGuid()).GetGrainId();
        var session = (IGrainContext)activate.Invoke(grid.Silo(1).GetRequiredService(catalog), arguments)!;
        await session.Deactivated.Soon();
        var reason = (DeactivationReason)session.GetType()
            .GetProperty(nameof(DeactivationReason), BindingFlags.Instance | BindingFlags.NonPublic)!
            .GetValue(session)!;
        Assert.Equal("No call has reached it.", reason.Description);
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

    [Fact]
    public async Task A_client_that_leaks_sessions_leaves_places_for_others()
    {
        IGrainFactory careless = grid.Silo(2).GetRequiredService<IGrainFactory>();
        List<GrainPlace> taken = TakeAllBut(grid.Silo(2).GetRequiredService<LocalReplicas>().Sessions, 900);
        static Task OpenAsync(IGrainFactory client) =>
            client.GetGrain<ISessionGrain>(Guid.NewGuid()).SendAsync(0, 0, []);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => OpenAsync(careless)));
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => OpenAsync(careless));

        // This client spreads its calls over all silos.
        await Task.WhenAll(Enumerable.Range(0, 60).Select(_ => OpenAsync(grid.Client)));
        taken.ForEach(static place => place.Dispose());
        await OpenAsync(careless);
    }

    [Fact]
    public void Forty_clients_that_take_all_they_can_leave_a_place_for_another_one()
    {
        var places = new GrainPlaces(CoordLimits.MaxGrains);
        int TakeAll(int client) => Enumerable.Repeat(client, int.MaxValue).TakeWhile(places.TryEnter).Count();
        int[] got = [.. Enumerable.Range(0, 41).Select(TakeAll)];
        Assert.Equal(CoordLimits.MaxGrains / 8 * 7, got[0]);
        Assert.DoesNotContain(0, got);

        places.Leave(40);
        Assert.Equal((0, 1), (TakeAll(0), TakeAll(40)));
    }

    [Theory]
    [InlineData(1, 4_096)]
    [InlineData(128, 16_384)]
    [InlineData(512, CoordLimits.MaxGrains)]
    [InlineData(0, CoordLimits.MaxGrains)]
    public void A_small_silo_has_fewer_places(long mebibytes, int places) =>
        Assert.Equal(places, new LocalReplicas(default) { MaxUnreadBytes = mebibytes << 20 }.Streams.Limit);

    [Fact]
    public void A_grain_gives_all_its_places_back()
    {
        var places = GrainPlaces.In(32 << 20);
        using (var place = new GrainPlace(places))
        {
            Assert.True(place.TryTake(client: 1) && place.TryCover(80 << 10));
            Assert.Equal(11, places.Taken);
            Assert.False(place.TryCover(32 << 20));
        }

        Assert.Equal(0, places.Taken);
    }

    [Fact]
    public async Task A_stream_with_a_large_context_or_path_needs_several_places()
    {
        IZnodeWatchGrain Watch() => grid.Client.GetGrain<IZnodeWatchGrain>(Guid.NewGuid());
        long zxid = await grid.Client.GetGrain<IZnodeGrain>("/heavy").EnsureAsync([]);
        async Task ReadAsync() => await Watch().ReadAsync("/heavy", ZnodeScope.Znode, zxid - 1, default).FirstAsync();
        List<GrainPlace> taken = [.. grid.Members.SelectMany(static member => TakeAllBut(member.Replicas.Streams, 8))];
        try
        {
            ZnodeException refused = await Assert.ThrowsAsync<ZnodeException>(
                async () => await Watch().ReadAsync("/".PadRight(16_000, 'p'), ZnodeScope.Znode, zxid).FirstAsync());
            Assert.Equal(CoordErrorCode.ThrottledOp, refused.Code);
            await Eventually.TrueAsync(
                () => grid.Members.All(static one => one.Replicas.Streams.Taken <= CoordLimits.MaxGrains - 8),
                "the refused grain gives its place back");
            RequestContext.Set("large", new byte[45_000]);
            Assert.Contains("RequestContext", (await Assert.ThrowsAsync<ReplicaRefusedException>(ReadAsync)).Message);
        }
        finally
        {
            taken.ForEach(static place => place.Dispose());
        }

        await ReadAsync();
        await Eventually.TrueAsync(
            () => grid.Members.All(static one => one.Replicas.Streams.Taken == 0), "all places are given back");
    }

    [Fact]
    public void The_empty_room_in_a_context_counts()
    {
        object[] values =
        [
            new List<int>(20_000), new List<string>(20_000), new List<KeyValuePair<string, string>>(20_000),
            new HashSet<string>(20_000), new Dictionary<string, string>(20_000),
        ];
        Assert.All(values, static value =>
        {
            RequestContext.Set("empty", value);
            Assert.True(CallGuard.SizeOfContext(serializer: null) > CoordLimits.MaxCallContextBytes);
        });
    }

    // Orleans' detailed statistics leave out stateless workers.
    private async Task<bool> IsActiveAsync(IAddressable grain) =>
        await grid.Client.GetGrain<IManagementGrain>(0).GetGrainActivationCount((GrainReference)grain) > 0;

    // Each place goes to another client.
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
