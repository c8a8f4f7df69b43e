namespace Orleans.Coord.Recipes.Tests;

/// <summary>What cannot be used is refused where it is given, by the name it is given under.</summary>
public sealed class ArgumentTests : IDisposable
{
    private readonly CoordDataSource _source = new(new() { ConnectionString = "127.0.0.1:1" });

    public void Dispose() => _source.Dispose();

    [Theory]
    [InlineData("locks/report")]
    [InlineData("")]
    [InlineData("/locks/")]
    [InlineData("/locks//report")]
    public void A_path_that_is_none_is_refused_by_every_recipe(string path)
    {
        CoordClient client = _source.Current;
        Action[] recipes =
        [
            () => _ = new CoordLock(client, path), () => _ = new CoordReadWriteLock(client, path),
            () => _ = new CoordSemaphore(client, path, 1), () => _ = new CoordElection(client, path, "me"),
            () => _ = new CoordBarrier(client, path), () => _ = new CoordDoubleBarrier(client, path, 2),
            () => _ = new CoordCounter(client, path), () => _ = new CoordSequence(client, path),
            () => _ = new CoordGroup(client, path), () => _ = new CoordQueue(client, path),
            () => _ = new CoordValue(client, path), () => _ = new CoordPartitioner(client, path, 2),
            () => _ = new CoordServiceDirectory(_source, path), () => _ = CoordRegistration.Start(_source, path),
        ];
        Assert.All(recipes, recipe => Assert.Equal("path", Assert.Throws<ArgumentException>(recipe).ParamName));
        ArgumentException refused = Assert.Throws<ArgumentException>(() => new CoordMultiLock(client, ["/a", path]));
        Assert.Equal("paths", refused.ParamName);
    }

    [Fact]
    public void A_name_is_no_path()
    {
        var group = new CoordGroup(_source.Current, "/group");
        Assert.Equal("id", Assert.Throws<ArgumentException>(() => { _ = group.TryJoinAsync("a/b"); }).ParamName);
        var directory = new CoordServiceDirectory(_source);
        Assert.Equal("service", Assert.Throws<ArgumentException>(
            () => _ = directory.Register("a/b", new ServiceInstance("1", "host", 1))).ParamName);
        Assert.Equal("instance.Id", Assert.Throws<ArgumentException>(
            () => _ = directory.Register("a", new ServiceInstance("a/b", "host", 1))).ParamName);
    }

    [Fact]
    public void The_longest_time_is_a_time()
    {
        using var wait = new WaitLimit(TimeSpan.MaxValue, new(), CancellationToken.None);
        Assert.True(wait.MayWait);
    }

    [Fact]
    public async Task A_token_alone_will_do()
    {
        CoordClient client = _source.Current;
        using var cancel = new CancellationTokenSource();
        Task[] waiting =
        [
            new CoordLock(client, "/a").AcquireAsync(cancel.Token),
            new CoordLock(client, "/a").TryAcquireAsync(cancel.Token),
            new CoordReadWriteLock(client, "/a").AcquireReadAsync(cancel.Token),
            new CoordReadWriteLock(client, "/a").AcquireWriteAsync(cancel.Token),
            new CoordSemaphore(client, "/a", 1).AcquireAsync(cancel.Token),
            new CoordMultiLock(client, ["/a"]).AcquireAsync(cancel.Token),
            new CoordQueue(client, "/a").TakeAsync(cancel.Token),
            new CoordDoubleBarrier(client, "/a", 2).EnterAsync(cancel.Token),
            new CoordGroup(client, "/a").JoinAsync("me", default, cancel.Token),
            new CoordElection(client, "/a", "me").CampaignAsync(cancel.Token),
        ];
        await cancel.CancelAsync();
        foreach (Task one in waiting)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => one.Soon());
        }
    }
}
