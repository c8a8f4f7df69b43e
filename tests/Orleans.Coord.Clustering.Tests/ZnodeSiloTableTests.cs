using System.Globalization;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>The table of silos in a znode. Its rules are tested where the file's are.</summary>
public sealed class ZnodeSiloTableTests : IClassFixture<OneServer>
{
    private readonly string _path = $"/orleans/{Guid.NewGuid():N}/silos";
    private readonly CoordDataSource _clients;
    private readonly ZnodeSiloTable _store;

    public ZnodeSiloTableTests(OneServer silo)
    {
        _clients = silo.Clients;
        _store = new ZnodeSiloTable(_clients, _path, $"{_path}-present", NullLogger<ZnodeSiloTable>.Instance);
    }

    [Fact]
    public async Task It_is_empty_at_first_and_may_be_made_again()
    {
        await _store.InitializeAsync();
        Assert.Empty((await _store.ReadAsync()).Silos);
        await _store.ChangeAsync(Add("a"));
        await _store.InitializeAsync();
        Assert.Equal("a", Assert.Single((await _store.ReadAsync()).Silos).Name);
    }

    [Fact]
    public async Task What_changes_nothing_is_not_written()
    {
        await _store.InitializeAsync();
        Assert.False(await _store.ChangeAsync(_ => false));
        Assert.Equal(0, (await _clients.Current.GetAsync(_path)).Stat.Version);
    }

    [Fact]
    public async Task Changes_at_the_same_time_all_take_effect()
    {
        await _store.InitializeAsync();
        await Task.WhenAll(Enumerable.Range(0, 20).Select(
            i => _store.ChangeAsync(Add(i.ToString(CultureInfo.InvariantCulture)))));
        SiloTable table = await _store.ReadAsync();
        Assert.Equal(20, table.Silos.Select(row => row.Name).Distinct().Count());
        Assert.Equal(20, table.Version);
    }

    [Fact]
    public async Task Something_else_in_the_znode_is_named()
    {
        await _store.InitializeAsync();
        await _clients.Current.SetAsync(_path, "no table"u8.ToArray());
        var error = await Assert.ThrowsAsync<InvalidDataException>(() => _store.ReadAsync());
        Assert.Contains(_path, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_silo_joins_a_table_that_has_lost_a_running_one()
    {
        const string Running = "127.0.0.1:22222@7";
        await _clients.Current.EnsurePathAsync($"{_path}-present/{Running}");
        await _clients.Current.EnsurePathAsync($"{_path}-present/notes");
        await _store.InitializeAsync();
        var error = await Assert.ThrowsAsync<InvalidDataException>(() => _store.ChangeAsync(Add("new")));
        Assert.Contains(Running, error.Message, StringComparison.Ordinal);
        Assert.Empty((await _store.ReadAsync()).Silos);

        await _clients.Current.DeleteAsync($"{_path}-present/{Running}");
        Assert.True(await _store.ChangeAsync(Add("new")));
    }

    [Fact]
    public async Task A_silo_declares_the_former_ones_at_its_address_dead_before_it_joins()
    {
        var table = new StoredMembershipTable(_store);
        await JoinAsync(table, 1, SiloStatus.Active, DateTime.UtcNow);
        await JoinAsync(table, 3, SiloStatus.Active, DateTime.UtcNow);

        await new StoredMembershipTable(_store, new Silo(SiloAddress.New(IPAddress.Loopback, 22222, 9)))
            .InitializeMembershipTable(tryInitTableVersion: true);
        await new StoredMembershipTable(_store, new Silo(SiloAddress.New(IPAddress.Loopback, 11111, 2)))
            .InitializeMembershipTable(tryInitTableVersion: true);

        Assert.Equal([SiloStatus.Dead, SiloStatus.Active], (await _store.ReadAsync()).Silos.Select(row => row.Status));
    }

    [Fact]
    public async Task Heartbeats_do_not_rewrite_the_table()
    {
        var table = new StoredMembershipTable(_store);
        MembershipEntry silo = await JoinAsync(table, 1, SiloStatus.Active, DateTime.UtcNow.AddDays(-1));
        await _clients.Current.EnsurePathAsync($"{_path}-present/{silo.SiloAddress.ToParsableString()}");
        Stat? before = await _clients.Current.ExistsAsync(_path);

        silo.IAmAliveTime = DateTime.UtcNow.AddDays(1);
        await table.UpdateIAmAlive(silo);
        Assert.Equal(silo.IAmAliveTime, (await table.ReadAll()).Members[0].Item1.IAmAliveTime);
        Assert.Equal(before, await _clients.Current.ExistsAsync(_path));

        // A clock that is behind makes no silo stale.
        silo.IAmAliveTime = DateTime.UtcNow.AddHours(-2);
        await table.UpdateIAmAlive(silo);
        Assert.True((await table.ReadAll()).Members[0].Item1.IAmAliveTime > silo.IAmAliveTime.AddHours(1));
    }

    [Fact]
    public async Task A_heartbeat_outlives_its_znode()
    {
        var table = new StoredMembershipTable(_store);
        MembershipEntry silo = await JoinAsync(table, 1, SiloStatus.Active, DateTime.UtcNow.AddDays(-1));
        string present = $"{_path}-present/{silo.SiloAddress.ToParsableString()}";
        await _clients.Current.EnsurePathAsync(present);
        silo.IAmAliveTime = DateTime.UtcNow.AddDays(1);
        await table.UpdateIAmAlive(silo);
        await table.ReadAll();

        await _clients.Current.DeleteAsync(present);

        Assert.Equal(silo.IAmAliveTime, (await table.ReadAll()).Members[0].Item1.IAmAliveTime);
    }

    [Theory]
    [InlineData(SiloStatus.Dead)]
    [InlineData(SiloStatus.Joining)]
    public async Task A_crash_loop_does_not_fill_the_table(SiloStatus left)
    {
        var table = new StoredMembershipTable(_store);
        DateTime start = DateTime.UtcNow;
        await JoinAsync(table, 1, SiloStatus.Active, start);
        for (int generation = 2; generation <= 150; generation++)
        {
            await JoinAsync(table, generation, left, start.AddMinutes(generation));
        }

        int[] kept = [.. (await table.ReadAll()).Members.Select(static row => row.Item1.SiloAddress.Generation)
            .Order()];
        Assert.InRange(kept.Length, 100, 115);
        Assert.Equal([1, .. Enumerable.Range(152 - kept.Length, kept.Length - 1)], kept);
    }

    [Fact]
    public async Task A_dead_row_is_as_old_as_its_death()
    {
        var table = new StoredMembershipTable(_store);
        await JoinAsync(table, 1, SiloStatus.Active, DateTime.UtcNow.AddDays(-30));
        await _store.ChangeAsync(static stored => stored.DeclareDead(static _ => true));
        await table.CleanupDefunctSiloEntries(DateTime.UtcNow.AddDays(-1));
        Assert.Single((await table.ReadAll()).Members);
        await table.CleanupDefunctSiloEntries(DateTime.UtcNow.AddDays(1));
        Assert.Empty((await table.ReadAll()).Members);
    }

    [Fact]
    public async Task A_clean_up_removes_each_old_row_that_is_not_active_but_no_silo_that_is_joining()
    {
        var table = new StoredMembershipTable(_store);
        foreach (SiloStatus status in Enum.GetValues<SiloStatus>())
        {
            await JoinAsync(table, 1 + (int)status, status, DateTime.UtcNow.AddDays(-10));
        }

        // To keep only 25 dead rows, Orleans names the time of a death, which may be seconds ago.
        await JoinAsync(table, 100, SiloStatus.Joining, DateTime.UtcNow.AddSeconds(-5));
        await table.CleanupDefunctSiloEntries(DateTime.UtcNow);
        Assert.Equal(
            [1 + (int)SiloStatus.Active, 100],
            (await table.ReadAll()).Members.Select(static row => row.Item1.SiloAddress.Generation).Order());
    }

    [Fact]
    public async Task Deleting_the_rows_of_another_cluster_leaves_this_one_alone()
    {
        var table = new StoredMembershipTable(_store, new Silo(SiloAddress.New(IPAddress.Loopback, 22222, 9)));
        await JoinAsync(table, 1, SiloStatus.Active, DateTime.UtcNow);
        await table.DeleteMembershipTableEntries("another");
        Assert.Single((await table.ReadAll()).Members);
        await table.DeleteMembershipTableEntries("cluster");
        Assert.Empty((await table.ReadAll()).Members);
    }

    private static async Task<MembershipEntry> JoinAsync(
        StoredMembershipTable table, int generation, SiloStatus status, DateTime start)
    {
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 11111, generation),
            Status = status,
            StartTime = start,
            IAmAliveTime = start,
        };
        await table.InitializeMembershipTable(tryInitTableVersion: true);
        Assert.True(await table.InsertRow(entry, (await table.ReadAll()).Version.Next()));
        return entry;
    }

    private static Func<SiloTable, bool> Add(string name) => table =>
    {
        table.Version++;
        table.Silos.Add(
            new SiloRow { Address = $"127.0.0.1:11111@{table.Version}", Name = name, Status = SiloStatus.Active });
        return true;
    };

    private sealed record Silo(SiloAddress SiloAddress) : ILocalSiloDetails
    {
        public string Name => "silo";

        public string ClusterId => "cluster";

        public string DnsHostName => "localhost";

        public SiloAddress GatewayAddress => SiloAddress;
    }
}
