using Microsoft.Extensions.Configuration;
using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>What a replica whose data are in a store of records, not in a folder, says of them.</summary>
public sealed class ReplicaReportTests : IAsyncDisposable
{
    private readonly MemoryRecords _records = new();
    private readonly RecordDisk _disk;
    private readonly ReplicaHost _host;
    private readonly ReplicaReport _report;

    public ReplicaReportTests()
    {
        CoordSettings settings = SettingsLoader.Bind(new ConfigurationBuilder().Build());
        _disk = new RecordDisk(_records, "the test");
        var storage = new ReplicaStorage(_disk, "/coord/replica-1");
        _host = ReplicaHost.Open(settings, storage, new TestLog());
        _host.Start(ReplicaHost.OptionsOf(settings, settings.Replica, [settings.Replica]), null);
        _report = new ReplicaReport(_host, settings, new SiloEnvironment());
    }

    [Fact]
    public async Task Sizes_and_snapshots_are_those_of_the_store()
    {
        await _host.Pump.Serving;
        ServerStatistics before = await ReadAsync();
        Assert.Equal("/coord/replica-1", before.Configuration.DataDirectory);
        Assert.True(before.Configuration.LogDirectoryBytes > 0);
        Assert.Equal((0, null), (before.Configuration.DataDirectoryBytes, before.LastSnapshot));
        await _host.AskAsync(replica =>
        {
            replica.SnapshotSoon();
            return 0;
        });
        // It is there a moment before the replica hears when it was finished.
        await Eventually.TrueAsync(
            async () => (await ReadAsync()).LastSnapshot is { TimestampMs: > 0 }, "a snapshot");
        ServerStatistics after = await ReadAsync();
        Assert.Equal(after.LastZxid, after.LastSnapshot!.Zxid);
        Assert.True(after.Configuration.DataDirectoryBytes > 0);
        Assert.Equal(1, Find(after, "coord_snapshots").Value);
        Assert.Equal(1, Find(after, "coord_storage_answering").Value);
        Assert.DoesNotContain(after.Figures, figure => figure.Key == "coord_disk_free_bytes");
    }

    [Fact]
    public async Task A_store_that_does_not_answer_is_reported_at_once()
    {
        await _host.Pump.Serving;
        Assert.Equal(1, Find(await ReadAsync(), "coord_storage_answering").Value);
        _records.IsAway = true;
        await _host.AskAsync(replica => replica.ChangeMembers(new Tree.ReconfigRequest(null, "9", null, -1)));
        await Eventually.TrueAsync(() => !_disk.IsAnswering, "a write to fail");
        ServerStatistics server = await ReadAsync();
        Assert.Equal(0, Find(server, "coord_storage_answering").Value);
    }

    [Fact]
    public async Task Writes_that_are_not_committed_are_reported_until_they_are()
    {
        await _host.Pump.Serving;
        _records.IsAway = true;
        // Whatever goes to the log will do.
        await _host.AskAsync(replica => replica.ChangeMembers(new Tree.ReconfigRequest(null, "9", null, -1)));
        await Eventually.TrueAsync(
            async () => Find(await ReadAsync(), "coord_commit_stuck_ms").Value >= 3000, "a commit to be missed");
        _records.IsAway = false;
        await Eventually.TrueAsync(
            async () => Find(await ReadAsync(), "coord_commit_stuck_ms").Value == 0, "writes to go through");
    }

    [Fact]
    public async Task A_look_that_fails_does_not_stop_the_replica()
    {
        await _host.Pump.Serving;
        await Assert.ThrowsAsync<OverflowException>(
            () => _host.Pump.LookAsync<int>(_ => throw new OverflowException()));
        Assert.True((await ReadAsync()).IsServing);
    }

    [Fact]
    public async Task All_who_ask_before_a_turn_share_one_description()
    {
        await _host.Pump.Serving;
        _host.Pump.Freeze();
        Task<ServerStatistics>[] asked = [.. Enumerable.Range(0, 100).Select(_ => ReadAsync())];
        _host.Pump.Thaw();
        ServerStatistics[] answers = await Task.WhenAll(asked);
        Assert.All(answers, answer => Assert.Same(answers[0].Figures[0], answer.Figures[0]));
        Assert.NotSame(answers[0].Figures[0], (await ReadAsync()).Figures[0]);
    }

    public async ValueTask DisposeAsync()
    {
        _records.IsAway = false;
        _disk.StopWaiting();
        await _host.DisposeAsync();
        _disk.Dispose();
    }

    private static Figure Find(ServerStatistics server, string key) => server.Figures.Single(one => one.Key == key);

    private async Task<ServerStatistics> ReadAsync() =>
        (await _report.ReadAsync(ReportParts.None, CancellationToken.None))!;
}
