using Orleans.Coord.Diagnostics;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The filter of the dashboard's jobs and singletons, and the lags that it shows.</summary>
public sealed class DashboardListTests
{
    private const string Seven = "Shop on vm, pid 7";

    private static readonly WorkClass _digest = new("/a", "Digest", 2, IsKeyed: true);
    private static readonly WorkClass _odd = new("/b", "Big \"Digest\"", 2, IsKeyed: true);
    private static readonly WorkItem[] _items =
    [
        new(_digest, "a", Seven, IsPaused: true),
        new(_digest, "b", Seven + "1", "The job Digest[b] has failed: Full.") { HasFailed = true },
        new(_digest, "c", Seven, "The job Digest[c] is overdue.") { Error = "IOException: No route" },
        new(_odd, "is:paused"),
        new(_odd, "unpaused"),
    ];

    [Theory]
    [InlineData("", "a b c is:paused unpaused")]
    [InlineData("Digest[a]", "a")]
    [InlineData("digest/B", "b")]
    [InlineData("no route", "c")]
    [InlineData("failed", "b")]
    [InlineData("paused", "a is:paused unpaused")]
    [InlineData("is:paused", "a is:paused")]
    [InlineData("of:Digest is:paused", "a")]
    [InlineData("of:Digest is:troubled", "b c")]
    [InlineData("is:troubled full", "b")]
    [InlineData("is:nothing", "")]
    [InlineData("of:\"Digest", "")]
    public void A_filter_finds_names_errors_and_states(string filter, string keys) =>
        Assert.Equal(keys, KeysOf(filter));

    [Fact]
    public void The_link_of_a_count_finds_no_class_or_process_with_a_similar_name()
    {
        Assert.Equal("a b c", KeysOf(WorkFilter.Of(_digest.Name)));
        Assert.Equal("is:paused unpaused", KeysOf(WorkFilter.Of(_odd.Name)));
        Assert.Equal("a c", KeysOf($"{WorkFilter.Of(_digest.Name)} {WorkFilter.On(Seven)}"));
    }

    [Theory]
    [InlineData(120L, 100L, 20L)]
    [InlineData(100L, 120L, 0L)]
    [InlineData(120L, null, null)]
    [InlineData(1_799_433_379_254_131L, 5L, null)]
    [InlineData(0x3_0000_0001L, 0x2_0000_ffffL, null)]
    public void A_leap_of_the_zxid_is_no_lag(long newest, long? own, long? lag) =>
        Assert.Equal(lag, Zxids.Lag(newest, own));

    private static string KeysOf(string filter) =>
        string.Join(' ', _items.Where(new WorkFilter(new(filter)).Matches).Select(static item => item.Key));
}
