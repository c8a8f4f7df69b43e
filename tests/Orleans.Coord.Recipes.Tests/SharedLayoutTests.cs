using System.Globalization;
using System.Text.RegularExpressions;
using Medallion.Threading;
using Orleans.Coord.DistributedLock;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>
/// Recipes beside ZooKeeperNetEx.Recipes and DistributedLock.ZooKeeper. The tests play those libraries by their rules:
/// which names they create, and which names they count as contenders. Both sort by the server's number.
/// </summary>
public sealed class SharedLayoutTests : WithOneServer
{
    private const string Path = "/shared";

    [Theory]
    [InlineData("lock", LockLayout.ZooKeeperNetEx, "x-72057594037927936-", @"^.*-(\d+)$")]
    [InlineData("reader", LockLayout.ZooKeeperNetEx, "x-72057594037927936-", @"^.*-(\d+)$")]
    [InlineData("election", LockLayout.ZooKeeperNetEx, "n_", @"^..(\d+)$")]
    [InlineData("lock", LockLayout.DistributedLock, "lock-", @"^lock-(\d{10})$")]
    [InlineData("election", LockLayout.DistributedLock, "lock-", @"^lock-(\d{10})$")]
    [InlineData("reader", LockLayout.DistributedLock, "write-", @"^(?:read|write)-(\d{10})$")]
    [InlineData("writer", LockLayout.DistributedLock, "read-", @"^(?:read|write)-(\d{10})$")]
    [InlineData("semaphore", LockLayout.DistributedLock, "semaphore-", @"^semaphore-(\d{10})$")]
    public async Task Each_side_waits_for_the_other(string recipe, LockLayout layout, string prefix, string contenders)
    {
        var options = new CoordLockOptions { Layout = layout };
        Func<TimeSpan, Task<CoordHandle?>> ours = recipe switch
        {
            "lock" => time => Source.CreateLock(Path, options).TryAcquireAsync(time),
            "reader" => time => Source.CreateReadWriteLock(Path, options).TryAcquireReadAsync(time),
            "writer" => time => Source.CreateReadWriteLock(Path, options).TryAcquireWriteAsync(time),
            "election" => time => Source.CreateElection(Path, "me", layout).TryCampaignAsync(time),
            _ => time => new CoordSemaphore(Source, Path, 1) { Layout = layout }.TryAcquireAsync(time),
        };
        await Other.EnsurePathAsync(Path);
        string first = await JoinAsync(prefix);
        Assert.Null(await ours(TimeSpan.Zero));
        await ChildrenAsync(Path, 1);
        Task<CoordHandle?> waiting = ours(Timeout.InfiniteTimeSpan);
        await ChildrenAsync(Path, 2);
        string last = await JoinAsync(prefix);
        Assert.False(waiting.IsCompleted);

        await Other.DeleteAsync(first);
        CoordHandle handle = (await waiting.Soon())!;
        IEnumerable<string> asTheySeeIt = (await Other.GetChildrenAsync(Path)).Names
            .Select(name => Regex.Match(name, contenders)).Where(static match => match.Success)
            .OrderBy(static match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture))
            .Select(static match => $"{Path}/{match.Value}");
        Assert.Equal([handle.Path, last], asTheySeeIt);
        if (recipe == "semaphore")
        {
            Assert.Equal("ACQUIRED", (await Other.GetAsync(handle.Path)).GetText());
        }
    }

    [Fact]
    public async Task Readers_of_both_sides_share()
    {
        await Other.EnsurePathAsync(Path);
        await JoinAsync("read-");
        CoordReadWriteLock ours = Source.CreateReadWriteLock(Path, new() { Layout = LockLayout.DistributedLock });
        Assert.NotNull(await ours.TryAcquireReadAsync());
    }

    [Fact]
    public async Task A_contender_without_a_name_of_its_own_finds_its_znode_after_a_lost_answer()
    {
        (ICoordClient client, CountingClient calls) = CountingClient.Of(await Source.GetAsync());
        var mutex = new CoordLock(client, Path, new() { Layout = LockLayout.DistributedLock });
        CoordHandle holder = await mutex.AcquireAsync();
        calls.Lost = (nameof(ICoordClient.TryCreateAsync), () => JoinAsync("lock-"));
        Task<CoordHandle> waiting = mutex.AcquireAsync();
        await ChildrenAsync(Path, 3);
        await holder.DisposeAsync();
        Assert.Equal($"{Path}/lock-0000000001", (await waiting.Soon()).Path);
        await ChildrenAsync(Path, 2);
    }

    [Theory]
    [InlineData("order 7: ü", "^order 7: ü$")]
    [InlineData("a/b", "^a_b[A-Za-z0-9+_]{86}==$")]
    [InlineData("zookeeper", "^zookeeper_[A-Za-z0-9+_]{86}==$")]
    [InlineData("", "^EMPTYz4PhNX7vuL3xVChQ1m2AB9Yg5AULVxXcg_SpIdNs6c5H0NE8XYXysP.DGNKHfuwvY7kxvUdBeoGlODJ6.SfaPg==$")]
    public async Task The_provider_gives_a_name_the_librarys_path(string name, string znode)
    {
        var provider = new CoordDistributedSynchronizationProvider(Source, "/") { Layout = LockLayout.DistributedLock };
        await using IDistributedSynchronizationHandle handle = await provider.CreateLock(name).AcquireAsync();
        string made = Assert.Single((await Other.GetChildrenAsync("/")).Names, static child => child != "zookeeper");
        Assert.Matches(znode, made);
        Assert.Equal(["lock-0000000000"], (await Other.GetChildrenAsync($"/{made}")).Names);
    }

    private async Task<string> JoinAsync(string prefix) =>
        (await Other.CreateAsync($"{Path}/{prefix}", mode: CreateMode.EphemeralSequential)).Path;
}
