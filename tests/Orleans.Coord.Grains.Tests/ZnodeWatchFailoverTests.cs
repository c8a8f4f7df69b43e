using System.Collections.Concurrent;
using Orleans.Coord.Client;
using Orleans.Runtime;

namespace Orleans.Coord.Grains.Tests;

/// <summary>A stream of changes whose silo goes.</summary>
public sealed class ZnodeWatchFailoverTests : IAsyncLifetime
{
    private readonly TestGrid _grid = new();

    public ValueTask InitializeAsync() => _grid.InitializeAsync();

    public ValueTask DisposeAsync() => _grid.DisposeAsync();

    [Fact]
    public async Task A_stream_goes_on_at_another_silo_and_nothing_is_lost_or_comes_twice()
    {
        await using CoordClient writer = await TestGrid.ConnectAsync(
            string.Join(',', _grid.Members.Select(member => member.ClientEndPoint)));
        CreatedZnode created = await writer.CreateAsync("/fail-over", default);
        using var stop = new CancellationTokenSource();
        var seen = new ConcurrentQueue<long>();
        Task reading = ReadAsync(created.Stat.Czxid, seen, stop.Token);
        List<long> written = [];
        for (int i = 0; i < 30; i++)
        {
            written.Add((await writer.SetAsync("/fail-over", BitConverter.GetBytes(i))).Mzxid);
            if (i == 10)
            {
                await UntilSeenAsync(written.Count, seen);
                await _grid.StopAsync(await SiloOfStreamAsync());
            }
        }

        await UntilSeenAsync(written.Count, seen);
        Assert.Equal(written, seen);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading.Soon());
    }

    private async Task ReadAsync(long since, ConcurrentQueue<long> seen, CancellationToken cancellation)
    {
        IZnodeGrain znode = _grid.Client.GetGrain<IZnodeGrain>("/fail-over");
        await foreach (ZnodeChange change in znode.WatchAsync(since: since, cancellationToken: cancellation))
        {
            seen.Enqueue(change.Zxid);
        }
    }

    private async Task<SiloAddress> SiloOfStreamAsync()
    {
        DetailedGrainStatistic[] grains =
            await _grid.Client.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics();
        return grains.Single(grain => grain.GrainType.Contains("ZnodeWatch", StringComparison.Ordinal)).SiloAddress;
    }

    private static Task UntilSeenAsync(int count, ConcurrentQueue<long> seen) =>
        Eventually.TrueAsync(() => seen.Count >= count, $"{count} changes came");
}
