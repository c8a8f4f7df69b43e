using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Hosting;

namespace Orleans.Coord.Server.Tests;

/// <summary>Two silos of an application with three members. The third stays down after the founding.</summary>
public sealed class TwoOfThreeSilos : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-tenants-");
    private IHost[] _silos = [];

    public CoordNamespaces this[int silo] => _silos[silo].Services.GetRequiredService<CoordNamespaces>();

    /// <summary>The size of the files that all silos have of a namespace.</summary>
    public long BytesOf(string name) => _folder.GetDirectories()
        .Select(static data => new DirectoryInfo(Path.Combine(data.FullName, "namespaces")))
        .Where(static parent => parent.Exists)
        .SelectMany(parent => parent.GetDirectories($"{name}-*"))
        .SelectMany(static member => member.GetFiles())
        .Sum(static file => file.Exists ? file.Length : 0);

    public async ValueTask InitializeAsync()
    {
        string key = Path.Combine(_folder.FullName, "key");
        await File.WriteAllTextAsync(key, Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        string[] members = [.. FreePorts.Find(3).Select(static port => $"127.0.0.1:{port}")];
        _silos = [.. members.Select((address, index) =>
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Services.AddCoordGrainClient(static options =>
                options.ConnectTimeout = options.OperationTimeout = Eventually.Patience);
            return builder.UseOrleans(silo => silo.UseCoordCluster(cluster =>
            {
                (cluster.Members, cluster.Address, cluster.KeyFile) = (string.Join(',', members), address, key);
                cluster.DataDirectory = Path.Combine(_folder.FullName, $"{index}");
                cluster.Settings["NamespaceMemoryBytes"] = $"{64 << 20}";
            })).Build();
        })];
        await Task.WhenAll(_silos.Select(static silo => silo.StartAsync()));
        using IHost third = _silos[2];
        _silos = _silos[..2];
        await third.StopAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_silos.Select(static silo => silo.StopAsync()));
        Array.ForEach(_silos, static silo => silo.Dispose());
        _folder.Delete(recursive: true);
    }
}

/// <summary>Tenants come and go, and one silo does not know what the other has done.</summary>
public sealed class TenantTests(TwoOfThreeSilos silos) : IClassFixture<TwoOfThreeSilos>
{
    private static readonly CoordNamespaceOptions _single = new() { Members = 1 };

    [Fact]
    public async Task A_new_namespace_takes_little_of_the_disk()
    {
        await silos[0].CreateIfAbsentAsync("small", _single);
        Assert.Equal(1, await CountAsync(silos[0].GetDataSource("small")));

        Assert.InRange(silos.BytesOf("small"), 1, 256 << 10);
    }

    [Fact]
    public async Task Under_one_name_tokens_rise_and_the_old_holder_knows_before_a_new_one_holds()
    {
        await silos[0].CreateIfAbsentAsync("fenced", _single);
        await using CoordHandle old = await LockAsync(silos[0].GetDataSource("fenced"));

        await silos[1].DeleteAsync("fenced");
        await silos[1].CreateIfAbsentAsync("fenced", _single);
        await using CoordHandle next = await LockAsync(silos[1].GetDataSource("fenced"));

        Assert.True(old.HandleLostToken.IsCancellationRequested);
        Assert.InRange(next.FencingToken, old.FencingToken + 1, 1L << 53);
    }

    [Fact]
    public async Task A_new_call_gives_the_new_namespace_and_an_old_reference_stays_refused()
    {
        await silos[0].CreateIfAbsentAsync("again", _single);
        CoordDataSource old = silos[0].GetDataSource("again");
        Assert.Equal(1, await CountAsync(old));
        Assert.Same(old, silos[0].GetDataSource("again"));
        CoordClient client = old.Current;

        await silos[1].DeleteAsync("again");
        await silos[1].CreateIfAbsentAsync("again", _single);
        await client.WaitForStateAsync(SessionState.Expired).Soon();

        Assert.Equal(1, await CountAsync(silos[0].GetDataSource("again")));
        Assert.Equal(CoordErrorCode.AuthFailed, (await RefusalAsync(old)).Code);
    }

    [Fact]
    public async Task Names_that_do_not_exist_are_refused_and_leave_nothing_behind()
    {
        WeakReference[] sources = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => MissAsync($"missing{i}")));

        await CollectedAsync(sources);
        CoordDataSource early = silos[0].GetDataSource("late");
        Assert.Equal(CoordErrorCode.BadArguments, (await RefusalAsync(early)).Code);
        await silos[1].CreateIfAbsentAsync("late", _single);
        Assert.Equal(1, await CountAsync(early));
    }

    [Fact]
    public async Task A_namespace_that_is_deleted_elsewhere_leaves_nothing_behind()
    {
        await silos[0].CreateIfAbsentAsync("gone", _single);
        WeakReference used = await UseAsync("gone");

        await silos[1].DeleteAsync("gone");

        await CollectedAsync(used);
        await MissAsync("gone");
    }

    [Fact]
    public async Task Creations_that_wait_for_a_silo_hold_up_no_other_request()
    {
        await silos[0].CreateIfAbsentAsync("there", _single);
        // The creations give up after 20 s. If a busy machine takes longer for the rest, the round says nothing.
        await Eventually.TrueAsync(PassesAsync, "other requests pass those that wait");

        async Task<bool> PassesAsync()
        {
            using var enough = new CancellationTokenSource();
            Task[] waiting =
                [.. Enumerable.Range(0, 3).Select(i => silos[0].CreateIfAbsentAsync($"three{i}", enough.Token))];
            await silos[0].CreateIfAbsentAsync("there");
            await silos[1].CreateIfAbsentAsync("beside", _single);
            Assert.True(await silos[0].DeleteAsync("beside"));
            bool hasPassed = !waiting.Any(static task => task.IsCompleted);
            await enough.CancelAsync();
            await Task.WhenAll(waiting).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            return hasPassed;
        }
    }

    private static Task<CoordHandle> LockAsync(CoordDataSource source) => new CoordLock(source, "/lock").AcquireAsync();

    private static Task<long> CountAsync(CoordDataSource source) => new CoordCounter(source, "/n").IncrementAsync();

    private static async Task<CoordException> RefusalAsync(CoordDataSource source)
    {
        CoordException refusal = await Assert.ThrowsAnyAsync<CoordException>(() => LockAsync(source).Soon());
        Assert.Contains("no such namespace", refusal.Message, StringComparison.Ordinal);
        return refusal;
    }

    // A session that still dials or runs keeps its source alive.
    private static Task CollectedAsync(params WeakReference[] sources) => Eventually.TrueAsync(
        async () =>
        {
            await Task.Delay(200);
            GC.Collect();
            return !sources.Any(static source => source.IsAlive);
        },
        "nothing refers to the sources");

    [MethodImpl(MethodImplOptions.NoInlining)]
    private async Task<WeakReference> MissAsync(string name)
    {
        CoordDataSource source = silos[0].GetDataSource(name);
        await RefusalAsync(source);
        return new(source);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private async Task<WeakReference> UseAsync(string name)
    {
        await CountAsync(silos[0].GetDataSource(name));
        return new(silos[0].GetDataSource(name));
    }
}
