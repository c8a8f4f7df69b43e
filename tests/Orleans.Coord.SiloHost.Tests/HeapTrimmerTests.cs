namespace Orleans.Coord.SiloHost.Tests;

public sealed class HeapTrimmerTests
{
    private readonly HeapTrimmer _trimmer;
    private long _mebibytes;
    private int _collections;
    private bool _mayCompact = true;

    public HeapTrimmerTests() =>
        _trimmer = new HeapTrimmer(() => _mebibytes << 20, () => _collections++, may => _mayCompact = may);

    [Fact]
    public void Only_a_small_heap_may_be_compacted()
    {
        CollectionsIn(seconds: 1, mebibytes: 100);
        Assert.False(_mayCompact);
        CollectionsIn(seconds: 1, mebibytes: 20);
        Assert.True(_mayCompact);
    }

    [Theory]
    [InlineData(100, false, true)]
    [InlineData(2_000, true, true)]
    [InlineData(2_000, false, false)]
    public void A_start_does_not_stop_a_member_for_long_while_others_need_it(long mebibytes, bool isAlone, bool may)
    {
        _mebibytes = mebibytes;
        Assert.Equal(may, _trimmer.MayCompactAtStart(isAlone));
    }

    [Fact]
    public void A_small_heap_is_left_alone() => Assert.Equal(0, CollectionsIn(seconds: 3_600, mebibytes: 100));

    [Fact]
    public void A_burst_is_collected_until_its_memory_is_free_and_no_longer()
    {
        Assert.Equal(8, CollectionsIn(seconds: 10, mebibytes: 900));
        Assert.Equal(8, CollectionsIn(seconds: 3_600, mebibytes: 20));
    }

    [Fact]
    public void A_large_heap_that_does_not_change_is_collected_twice_a_minute()
    {
        CollectionsIn(seconds: 60, mebibytes: 2_000);
        Assert.Equal(20, CollectionsIn(seconds: 600, mebibytes: 2_050));
    }

    private int CollectionsIn(int seconds, int mebibytes)
    {
        (_mebibytes, _collections) = (mebibytes, 0);
        for (int i = 0; i < seconds; i++)
        {
            _trimmer.PassSecond();
        }

        return _collections;
    }
}
