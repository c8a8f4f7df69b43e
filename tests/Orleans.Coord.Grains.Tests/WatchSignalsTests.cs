using Orleans.Coord.Grains.Znodes;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Which streams of changes an event wakes.</summary>
public sealed class WatchSignalsTests
{
    private readonly WatchSignals _signals = new();

    [Theory]
    [InlineData("/", ZnodeScope.Subtree, "/", true)]
    [InlineData("/", ZnodeScope.Subtree, "/a/b", true)]
    [InlineData("/", ZnodeScope.Znode, "/", true)]
    [InlineData("/", ZnodeScope.Znode, "/a", false)]
    [InlineData("/a", ZnodeScope.Subtree, "/a", true)]
    [InlineData("/a", ZnodeScope.Subtree, "/a/b/c", true)]
    [InlineData("/a", ZnodeScope.Subtree, "/ab", false)]
    [InlineData("/a/b", ZnodeScope.Subtree, "/a", false)]
    [InlineData("/a/b", ZnodeScope.Znode, "/a/b", true)]
    [InlineData("/a/b", ZnodeScope.Znode, "/b/a", false)]
    public void An_event_wakes_the_streams_of_its_znode_and_of_the_subtrees_above_it(
        string watched, ZnodeScope scope, string changed, bool wakes)
    {
        var signal = new WatchSignal(watched, scope);
        _signals.Add(signal);
        for (int round = 0; round < 2; round++)
        {
            _signals.Fired(changed);
            Assert.Equal(wakes, _signals.Take(signal).HasFired);
            Assert.False(_signals.Take(signal).HasFired);
        }

        Assert.True(_signals.Remove(signal));
        _signals.Fired(changed);
        Assert.False(signal.Fired.IsCompleted);
    }

    [Fact]
    public void An_event_of_a_long_and_deep_path_makes_no_copies_of_it()
    {
        _signals.Add(new WatchSignal("/", ZnodeScope.Subtree));
        string path = "/" + new string('n', 15_000) + string.Concat(Enumerable.Repeat("/d", 250));
        long before = GC.GetAllocatedBytesForCurrentThread();
        _signals.Fired(path);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
    }
}
