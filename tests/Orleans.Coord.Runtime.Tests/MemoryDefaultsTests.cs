namespace Orleans.Coord.Runtime.Tests;

/// <summary>The default limits follow the silo's memory.</summary>
public sealed class MemoryDefaultsTests
{
    private static CoordSettings With(long mebibytes, params (string Name, long Value)[] given) => SettingsLoader.Bind(
        given.Append((Name: "MemoryBytes", Value: mebibytes << 20))
            .Select(static one => KeyValuePair.Create(one.Name, (string?)$"{one.Value}")));

    [Fact]
    public void No_tree_may_have_more_znodes_than_a_member_can_load() =>
        Assert.InRange(new CoordSettings { MaxTreeBytes = 1L << 40 }.UsableTreeBytes / 200, 1_000_000_000, 1 << 30);

    [Theory]
    [InlineData(6 << 10)]
    [InlineData(1 << 24)]
    public void Ample_memory_changes_no_default(long mebibytes) =>
        Assert.DoesNotContain(MemoryDefaults.Settings, setting => setting.IsChanged(With(mebibytes)));

    [Fact]
    public void The_default_budgets_add_up_to_less_than_the_memory()
    {
        for (long mebibytes = 384; mebibytes <= 1 << 16; mebibytes += mebibytes / 20)
        {
            CoordSettings settings = With(mebibytes);
            Assert.InRange(MemoryPlan.Parts(settings).Sum(static part => part.Bytes), 1, settings.Memory.Bytes - 1);
        }
    }

    [Theory]
    [InlineData(32, false)]
    [InlineData(512, true)]
    public void Settings_that_cannot_fit_get_a_warning_with_their_sum(long unsentMebibytes, bool warns)
    {
        var log = new TestLog();
        MemoryDefaults.Log(With(384, ("MaxUnsentBytes", unsentMebibytes << 20)), log);
        Assert.Equal(warns, log.Has(500, "add up to 860 MiB, but it has 384 MiB"));
        Assert.Equal(warns, log.Has(500, "The largest parts: 512 MiB for replies and events (MaxUnsentBytes)"));
    }

    [Fact]
    public void A_quarter_of_the_memory_gives_a_quarter_of_the_limits()
    {
        CoordSettings settings = With(1536);
        Assert.Equal(
            (5_000, 30_000, 128L << 20, 128L << 20, 64L << 20),
            (settings.MaxConnections, settings.MaxSessions, settings.MaxUnsentBytes, settings.MaxWatchBytes,
                settings.MaxLargeRequestsBytes));
    }

    [Fact]
    public void A_given_value_stays_even_if_it_is_the_usual_default()
    {
        CoordSettings settings = With(384, ("maxconnections", 20_000), ("MaxUnsentBytes", 0));
        Assert.Equal((20_000, 0L), (settings.MaxConnections, settings.MaxUnsentBytes));
    }

    [Fact]
    public void A_lower_default_leaves_room_for_the_given_limits()
    {
        CoordSettings settings = With(384, ("MaxClientConnections", 5_000), ("MaxWatches", 500_000));
        Assert.Equal((6_667, 200_000_000), (settings.MaxConnections, settings.MaxWatchBytes));
    }

    [Theory]
    [InlineData(10_000, 60_000)]
    [InlineData(0, 120_000)]
    public void More_connections_get_more_sessions(int connections, int sessions) =>
        Assert.Equal(sessions, With(384, ("MaxConnections", connections)).MaxSessions);

    [Theory]
    [InlineData(1 << 20)]
    [InlineData(CoordLimits.LargestMaxFrameBytes)]
    public void The_largest_request_and_its_reply_pass_with_the_least_memory(int frame)
    {
        CoordSettings settings = With(128, ("MaxFrameBytes", frame));
        Assert.True(settings.MaxLargeRequestsBytes > frame);
        Assert.InRange(settings.MaxReplyBytes, frame + 1024, settings.MaxUnsentBytes / 2);
    }

    [Fact]
    public void A_silo_never_plans_with_more_memory_than_it_has() =>
        Assert.Equal(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, With(1 << 24).Memory.Bytes);

    [Fact]
    public void Mebibytes_in_the_place_of_bytes_are_refused() => Assert.Contains(
        "at least 134217728 bytes",
        Assert.Throws<StartupException>(() => SettingsLoader.Bind([new("MemoryBytes", "2048")])).Message,
        StringComparison.Ordinal);
}
