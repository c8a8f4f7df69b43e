using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Orleans' own calls for streams have limits too.</summary>
[Collection(nameof(TestGrid))]
public sealed class ExtensionCallTests(TestGrid grid)
{
    [Fact]
    public async Task A_grain_without_streams_refuses_their_steps() =>
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grid.Client.GetGrain<IZnodeGrain>("/")
            .Cast<IAsyncEnumerableGrainExtension>().MoveNext<ZnodeChanges>(Guid.NewGuid()).AsTask());

    [Fact]
    public async Task Streams_whose_start_has_failed_count_too()
    {
        IZnodeWatchGrain grain = grid.Client.GetGrain<IZnodeWatchGrain>(Guid.NewGuid());
        async Task StartAsync() => await grain.ReadAsync("no path", ZnodeScope.Znode, 0, default).FirstAsync();
        for (int i = 0; i < CoordLimits.MaxStreamCalls; i++)
        {
            await Assert.ThrowsAsync<ZnodeException>(StartAsync);
        }

        await Assert.ThrowsAsync<ReplicaRefusedException>(StartAsync);
    }

    [Fact]
    public async Task A_client_cannot_wait_for_the_steps_of_another()
    {
        var key = Guid.NewGuid();
        for (int silo = 0; silo < 3; silo++)
        {
            await grid.Silo(silo).GetRequiredService<IGrainFactory>().GetGrain<ISessionGrain>(key).SendAsync(0, 0, []);
        }

        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grid.Client.GetGrain<ISessionGrain>(key)
            .Cast<IAsyncEnumerableGrainExtension>().MoveNext<SessionOutput>(Guid.NewGuid()).AsTask());
    }
}
