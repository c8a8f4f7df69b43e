using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Leases, on a server with default settings whose clock the test moves.</summary>
public sealed class LeaseTests : IAsyncLifetime
{
    private const string Path = "/leases/a";
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UnixEpoch.AddYears(60));
    private CoordTestServer _server = null!;
    private CoordDataSource _source = null!;

    private CoordLease Lease => _source.CreateLease(Path);

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync(options => options.TimeProvider = _clock);
        _source = _server.CreateDataSource(PatientClient.Configure);
    }

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_lease_outlives_its_process_and_ends_by_the_servers_time()
    {
        LeaseGrant first;
        await using (CoordDataSource gone = _server.CreateDataSource())
        {
            first = (await gone.CreateLease(Path).TryAcquireAsync("ann", Duration))!;
        }

        Assert.Equal(("ann", _clock.GetUtcNow() + Duration), (first.Owner, first.ExpiresAt));
        Assert.Equal(first, await Lease.GetAsync());
        _clock.Advance(Duration - Second);
        Assert.Null(await Lease.TryAcquireAsync("bob", Duration));
        Assert.Equal(first.FencingToken, (await Lease.TryRenewAsync(first.FencingToken))!.FencingToken);
        _clock.Advance(Duration);
        Assert.Null(await Lease.TryAcquireAsync("bob", Duration));
        _clock.Advance(Second);
        LeaseGrant second = (await Lease.TryAcquireAsync("bob", Duration))!;
        Assert.True(second.FencingToken > first.FencingToken);

        Assert.Null(await Lease.TryRenewAsync(first.FencingToken));
        await Lease.ReleaseAsync(first.FencingToken);
        Assert.Equal(second, await Lease.GetAsync());
        await Lease.ReleaseAsync(second.FencingToken);
        Assert.Null(await Lease.GetAsync());
        Assert.Empty((await _source.Current.GetChildrenAsync(Path)).Names);
    }

    [Fact]
    public async Task A_new_leader_whose_clock_is_ahead_does_not_end_it_early()
    {
        Assert.NotNull(await Lease.TryAcquireAsync("ann", Duration));
        await _server.StopAsync();
        _clock.Advance(19 * Second);
        await _server.StartAgainAsync();
        Assert.Null(await Lease.TryAcquireAsync("bob", Duration));
        _clock.Advance(Duration + (2 * Second));
        Assert.NotNull(await Lease.TryAcquireAsync("bob", Duration));
    }

    [Fact]
    public async Task Of_many_who_find_it_free_or_expired_one_gets_it()
    {
        for (int round = 0; round < 3; round++)
        {
            LeaseGrant?[] grants =
                await Task.WhenAll(Enumerable.Range(0, 10).Select(i => Lease.TryAcquireAsync($"{i}", Second))).Soon();
            Assert.Equal(await Lease.GetAsync(), Assert.Single(grants, static grant => grant is not null));
            _clock.Advance(2 * Second);
        }
    }

    [Fact]
    public async Task Bad_input_is_named_and_nothing_is_overwritten()
    {
        Assert.Equal(
            "duration",
            (await Assert.ThrowsAnyAsync<ArgumentException>(() => Lease.TryAcquireAsync("a", default))).ParamName);
        await _source.CreateValue($"{Path}/holder").SetAsync("mine"u8.ToArray());
        FormatException error = await Assert.ThrowsAsync<FormatException>(() => Lease.TryAcquireAsync("a", Second));
        Assert.StartsWith($"{Path}/holder does not describe a lease", error.Message, StringComparison.Ordinal);
        Assert.Equal("mine", (await _source.Current.GetAsync($"{Path}/holder")).GetText());
    }
}
