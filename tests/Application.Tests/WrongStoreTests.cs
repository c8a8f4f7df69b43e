using System.Data.Common;
using Orleans.Coord.Server;
using Orleans.TestingHost;
using static Application.Tests.StoreCluster;

namespace Application.Tests;

/// <summary>A store or an option that cannot keep the promises is refused, with the cure.</summary>
public sealed class WrongStoreTests
{
    private readonly SharedStore _store = new();

    [Theory]
    [InlineData("etags", "Choose a provider that checks etags")]
    [InlineData("28P01", "Correct the account, the password and the database")]
    [InlineData("3D000", "Correct the account, the password and the database")]
    [InlineData("42S02", "Create Orleans' tables")]
    [InlineData("size", "must take records of 60 KiB")]
    [InlineData("right", "the right to read, insert and update")]
    public async Task A_wrong_store_gets_no_log(string fault, string cure)
    {
        _store.IgnoresEtags = fault == "etags";
        _store.Refuses = bytes => fault == "right" ? new Denied()
            : char.IsDigit(fault[0]) ? new Denied(fault)
            : fault == "size" && bytes > 50_000 ? new ArgumentException("Data too large to write to the table")
            : null;
        await using var cluster = new StoreCluster(_store);
        InProcessSiloHandle silo = await cluster.StartAsync();
        Assert.Contains(cure, (await Assert.ThrowsAsync<CoordServerException>(() => ServingAsync(silo))).Message);
        await SaysAsync(silo, cure);
        await Eventually.TrueAsync(() => cluster.Log.Has(1444, cure), "the log has the cure");
        Assert.StartsWith("coord-log/shop/check-", _store.Rows.Keys.SingleOrDefault("coord-log/shop/check-"));
    }

    [Fact]
    public async Task A_right_that_is_withdrawn_and_granted_again_costs_no_lock()
    {
        await using var cluster = new StoreCluster(_store);
        InProcessSiloHandle silo = await cluster.StartAsync();
        CoordHandle hold = await SourceOf(silo).CreateLock("/held").AcquireAsync().Soon();
        _store.Refuses = static _ => new Denied();
        await SaysAsync(silo, "the right to read, insert and update");
        _store.Refuses = static _ => null;
        await StoreClusterTests.NextTokenAsync(silo);
        Assert.False(hold.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task An_unknown_name_fails_the_start_and_memory_is_asked_for_by_name()
    {
        await using var cluster = new StoreCluster(_store) { Coord = static coord => coord.GrainStorage = "memory" };
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(cluster.StartAsync);
        Assert.Contains("no grain storage of that name", refusal.Message);

        cluster.Silo = static silo => silo.AddMemoryGrainStorage("memory");
        refusal = await Assert.ThrowsAsync<CoordServerException>(cluster.StartAsync);
        Assert.Contains("set CoordSiloOptions.InMemory", refusal.Message);

        cluster.Coord = static coord => (coord.GrainStorage, coord.InMemory) = ("memory", true);
        await StoreClusterTests.NextTokenAsync(await cluster.StartAsync());
    }

    [Theory]
    [InlineData("DataDirectory", "folder")]
    [InlineData("Cluster", "a,b,c")]
    [InlineData("Backup:To", "backups")]
    public async Task An_option_of_another_mode_is_refused(string name, string value)
    {
        await using var cluster = new StoreCluster(_store) { Coord = coord => coord.Settings[name] = value };
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(cluster.StartAsync);
        Assert.StartsWith($"Setting Coord:{name} has no effect with `AddCoord`", refusal.Message);
    }

    [Fact]
    public async Task A_snapshot_to_import_that_is_missing_or_damaged_is_refused()
    {
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, new string('x', 1000));
        await using var cluster = new StoreCluster(_store) { Coord = coord => coord.Settings["ImportSnapshot"] = file };
        await SaysAsync(await cluster.StartAsync(), "of Coord:ImportSnapshot cannot be imported");

        File.Delete(file);
        Assert.Contains("there is no such file", $"{await Record.ExceptionAsync(cluster.StartAsync)}");
    }

    [Fact]
    public async Task A_snapshot_to_import_beside_a_served_log_shows_at_the_start_and_stops_no_take_over()
    {
        string file = Path.GetTempFileName();
        await using var cluster = new StoreCluster(_store);
        InProcessSiloHandle first = await cluster.StartAsync();
        long token = await StoreClusterTests.NextTokenAsync(first);
        cluster.Coord = coord => coord.Settings["ImportSnapshot"] = file;
        InProcessSiloHandle second = await cluster.StartAsync();
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => ServingAsync(second));
        Assert.Contains("of Coord:ImportSnapshot cannot be imported", refusal.Message);
        await SaysAsync(second, "of Coord:ImportSnapshot cannot be imported");

        // The owner does not release the head, so the next one raises the zxid.
        File.Delete(file);
        _store.CutOff[first.SiloAddress] = true;
        await Eventually.TrueAsync(() => (bool)HealthOf(second).Data["isOwner"], "the second silo takes over");
        Assert.True(await StoreClusterTests.NextTokenAsync(second) > token + 1000);
    }

    [Fact]
    public async Task A_database_that_Azure_SQL_cannot_open_for_a_while_is_waited_for()
    {
        _store.Refuses = static _ => new SqlException();
        await using var cluster = new StoreCluster(_store);
        InProcessSiloHandle silo = await cluster.StartAsync();
        await SaysAsync(silo, "Cannot open database");
        _store.Refuses = static _ => null;
        await ServingAsync(silo);
    }

    private sealed class SqlException() : DbException("Cannot open database requested by the login")
    {
        public int Number { get; } = 4060;
    }

    private sealed class Denied(string state = "42501") : DbException("permission denied for table orleansstorage")
    {
        public override string SqlState => state;
    }
}

/// <summary>Who may take the log: older and newer silos, two clusters, and a store that has gone back.</summary>
public sealed class StoreSuccessionTests
{
    private readonly SharedStore _store = new();

    [Fact]
    public async Task A_canary_leaves_a_log_that_older_silos_can_run_until_all_are_new()
    {
        static void Old(CoordSiloOptions coord) => coord.Settings["FeatureLevel"] = "13";
        await using var cluster = new StoreCluster(_store) { Coord = Old };
        InProcessSiloHandle first = await cluster.StartAsync();
        await cluster.OwnerAsync();
        InProcessSiloHandle old = await cluster.StartAsync();
        cluster.Coord = static _ => { };
        InProcessSiloHandle canary = await cluster.StartAsync();

        // The canary becomes the owner, writes, and is rolled back.
        _store.CutOff[old.SiloAddress] = true;
        await cluster.StopAsync(first);
        long token = await StoreClusterTests.NextTokenAsync(canary);
        _store.CutOff.Clear();
        await cluster.StopAsync(canary);
        Assert.True(await StoreClusterTests.NextTokenAsync(old) > token);

        InProcessSiloHandle newer = await cluster.StartAsync();
        await cluster.StopAsync(old);
        await Eventually.TrueAsync(() => cluster.Log.Has(1441, "higher feature level"), "the level rises");
        await StoreClusterTests.NextTokenAsync(newer);
        cluster.Coord = Old;
        old = await cluster.StartAsync();
        await StoreClusterTests.NextTokenAsync(old);
        await cluster.StopAsync(newer);
        await SaysAsync(old, "this silo knows only 13");
    }
}

/// <inheritdoc cref="StoreSuccessionTests"/>
public sealed class StoreRivalTests
{
    private readonly SharedStore _store = new();

    [Fact]
    public async Task A_second_cluster_waits_says_why_and_continues_the_tokens()
    {
        await using var blue = new StoreCluster(_store);
        await using var green = new StoreCluster(_store, "green");
        InProcessSiloHandle first = await blue.StartAsync();
        long token = await StoreClusterTests.NextTokenAsync(first);
        InProcessSiloHandle second = await green.StartAsync();
        await SaysAsync(second, "The cluster blue has the same ServiceId");
        await blue.StopAsync(first);
        Assert.True(await StoreClusterTests.NextTokenAsync(second) > token);
    }
}

/// <summary>What the log costs its store.</summary>
public sealed class StoreSizeTests
{
    [Fact]
    public async Task Reads_add_nothing_to_the_store_and_small_writes_are_trimmed()
    {
        var store = new SharedStore();
        await using var cluster = new StoreCluster(store);
        cluster.Coord = static coord =>
            (coord.Settings["SegmentBytes"], coord.Settings["MaxFrameBytes"]) = ("1048576", "65536");
        CoordClient client = await SourceOf(await cluster.StartAsync()).GetAsync();
        await client.CreateAsync("/counter");

        // Like a ping, each of these needs a write that proves the ownership.
        (long writes, int rows) = (store.Writes, store.Rows.Count);
        for (int i = 0; i < 300; i++)
        {
            await client.ExistsAsync("/counter", ReadMode.Linearizable);
        }

        Assert.True(store.Writes - writes >= 300);
        Assert.Equal(rows, store.Rows.Count);

        // Their payload alone would not make a snapshot due. Each round fills three segments.
        var counts = new List<int>();
        for (int round = 0; round < 3; round++)
        {
            for (int i = 0; i < 6000; i++)
            {
                await client.SetAsync("/counter", new byte[] { 1 });
            }

            counts.Add(store.Rows.Count);
        }

        // A round writes a hundred blocks.
        Assert.InRange(counts[2], counts[0], counts[0] + 70);
        Assert.Equal(0, store.Clears);
    }

    [Fact]
    public async Task A_grant_and_its_release_write_less_than_3_KiB()
    {
        const int Grants = 500;
        var store = new SharedStore();
        await using var cluster = new StoreCluster(store);
        InProcessSiloHandle silo = await cluster.StartAsync();
        await StoreClusterTests.NextTokenAsync(silo);
        long written = 0;
        store.Refuses = bytes =>
        {
            Interlocked.Add(ref written, bytes);
            return null;
        };
        for (int i = 0; i < Grants; i++)
        {
            await StoreClusterTests.NextTokenAsync(silo);
        }

        Assert.InRange(written / Grants, 1, 3 << 10);
    }

    [Fact]
    public async Task Each_record_fits_into_the_BLOB_of_MySQL()
    {
        var store = new SharedStore
        {
            Refuses = static bytes => bytes > ushort.MaxValue ? new ArgumentException("Data too large") : null,
        };
        await using var cluster = new StoreCluster(store);
        InProcessSiloHandle silo = await cluster.StartAsync();
        await ServingAsync(silo);
        byte[] noise = System.Security.Cryptography.RandomNumberGenerator.GetBytes(900_000);
        await (await SourceOf(silo).GetAsync()).CreateAsync("/noise", noise).Soon();
        await cluster.StopAsync(silo);
        silo = await cluster.StartAsync();
        Assert.Equal(noise, (await (await SourceOf(silo).GetAsync()).GetAsync("/noise")).Data.ToArray());
    }
}
