using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;

namespace Orleans.Coord.HostileGrains;

/// <summary>An Orleans client that never closes what it opens. When it gets no more, another client tries.</summary>
internal sealed class Leaks(IGrainFactory grains, Func<Action<IClientBuilder>?, Task<IHost>> connect)
{
    private const string Path = "/leaked";

    private readonly List<object> _kept = [];

    /// <summary>Grains of sessions, which never connect.</summary>
    public Task<Tally> LeakedGrains() =>
        LeakAsync(21_000, static client => client.GetGrain<ISessionGrain>(Guid.NewGuid()).SendAsync(0, 0, []));

    /// <summary>Streams of changes.</summary>
    public Task<Tally> LeakedStreams() => LeakAsync(21_000, OpenStreamAsync);

    /// <summary>Streams, each with credentials of its own.</summary>
    public Task<Tally> LeakedCredentials() => LeakAsync(300, async client =>
    {
        CallerCredentials.Set(CallerCredential.Digest($"{Guid.NewGuid()}", "secret"));
        await OpenStreamAsync(client);
    });

    /// <summary>Sessions, on a silo that allows fewer than a hundred.</summary>
    public Task<Tally> LeakedSessions() => LeakAsync(100, async client =>
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        await Keep(client.NewCoordClient(new CoordClientOptions())).ExistsAsync("/").WaitAsync(patience.Token);
    });

    /// <summary>Calls with huge paths, one after the other. The silo refuses each, and must not keep it.</summary>
    public async Task<Tally> LeakedPaths()
    {
        var tally = new Tally();
        for (int i = 0; i < 8_000; i++)
        {
            await tally.CountAsync(() => grains.GetGrain<IZnodeGrain>($"/{i}{new string('p', 60_000)}").GetAsync());
        }

        // This one ends the connection.
        await tally.CountAsync(() => grains.GetGrain<IZnodeGrain>("/".PadRight(9_000_000, 'p')).GetAsync());
        return tally;
    }

    private async Task<Tally> LeakAsync(int count, Func<IGrainFactory, Task> open)
    {
        using IHost other = await connect(null);
        await grains.GetGrain<IZnodeGrain>(Path).EnsureAsync([]);
        var tally = new Tally();
        await Parallel.ForAsync(
            0, count, new ParallelOptions { MaxDegreeOfParallelism = 50 },
            async (_, _) => await tally.CountAsync(() => open(grains)));
        await open(other.Services.GetRequiredService<IGrainFactory>());
        return tally;
    }

    private async Task OpenStreamAsync(IGrainFactory client) =>
        await Keep(client.GetGrain<IZnodeWatchGrain>(Guid.NewGuid())
            .ReadAsync(Path, ZnodeScope.Znode, 0, CancellationToken.None).GetAsyncEnumerator()).MoveNextAsync();

    private T Keep<T>(T opened)
        where T : class
    {
        lock (_kept)
        {
            _kept.Add(opened);
        }

        return opened;
    }
}
