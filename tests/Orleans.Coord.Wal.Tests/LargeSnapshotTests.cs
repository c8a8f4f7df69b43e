using Orleans.Coord.Replication;
using Orleans.Coord.Simulation;

namespace Orleans.Coord.Wal.Tests;

/// <summary>A large snapshot is written over the older one, but only if the newest one is intact.</summary>
public sealed class LargeSnapshotTests
{
    private readonly Rig _rig = new Rig { Options = Make.SmallOptions with { LargeSnapshotBytes = 3000 } }.Open();

    [Fact]
    public void The_third_takes_no_more_space_and_a_crash_meanwhile_loses_nothing()
    {
        WriteTwo();
        long used = _rig.Disk.UsedBytes;
        Assert.True(BeginNext().HasDroppedOldest);
        Assert.InRange(_rig.Disk.UsedBytes, 0, used);
        Assert.InRange(_rig.Log.FirstIndex.Value, 92, 191);

        _rig.Reopen(CrashKind.PowerLoss);
        Assert.Empty(_rig.Directory.Notes);
        Assert.Equal(190, _rig.Directory.Snapshots.Latest!.Index.Value);
        _rig.AssertHolds(_rig.Log.FirstIndex.Value, 300);
    }

    [Fact]
    public void Small_ones_keep_the_older_one_until_the_third_is_done()
    {
        WriteTwo(chunks: 2);
        Assert.False(BeginNext().HasDroppedOldest);
        Assert.Equal(2, _rig.SnapshotFiles.Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_low_disk_keeps_only_the_newest_one_however_small(bool hasOlder)
    {
        _rig.Options = _rig.Options with { ReserveBytes = 2 << 20 };
        _rig.Disk.CapacityBytes = 2 << 20;
        _rig.Reopen().AppendEach(1, 300);
        (hasOlder ? _rig.Snapshot(90, chunks: 2) : _rig).Snapshot(190, chunks: 2).Directory.CheckSpace();
        Assert.True(BeginNext().HasDroppedOldest);
        Assert.Contains("0190-", Assert.Single(_rig.SnapshotFiles));
        Assert.InRange(_rig.Log.FirstIndex.Value, 92, 191);
        _rig.Reopen(CrashKind.PowerLoss).AssertHolds(_rig.Log.FirstIndex.Value, 300);
    }

    [Fact]
    public void The_only_one_is_never_written_over()
    {
        _rig.AppendEach(1, 300).Snapshot(190);
        Assert.False(BeginNext().HasDroppedOldest);
        Assert.Single(_rig.SnapshotFiles);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(2000)]
    [InlineData(4100)]
    public void If_the_newest_is_damaged_it_is_reported_and_a_restart_has_the_older_one(int offset)
    {
        string newest = WriteTwo();
        _rig.Disk.FlipBit(newest, offset, 0);
        Assert.False(BeginNext().HasDroppedOldest);
        Assert.Contains(newest, Assert.Single(_rig.Recorder.Damaged));
        Assert.Equal(90, _rig.Reopen().Directory.Snapshots.Latest!.Index.Value);
    }

    [Fact]
    public void The_next_one_replaces_the_damaged_one()
    {
        _rig.Disk.FlipBit(WriteTwo(), 2000, 0);
        BeginNext().Writer.Commit();
        Assert.Collection(
            _rig.Settle().SnapshotFiles,
            file => Assert.Contains("0090-", file),
            file => Assert.Contains("0290-", file));
    }

    // Returns the newer file.
    private string WriteTwo(int chunks = 4) =>
        _rig.AppendEach(1, 300).Snapshot(90, chunks: chunks).Snapshot(190, chunks: chunks).SnapshotFiles[1];

    private (ISnapshotWriter Writer, bool HasDroppedOldest) BeginNext()
    {
        _rig.Directory.Snapshots.TryPrepare(out _);
        Assert.True(_rig.Settle().Directory.Snapshots.TryPrepare(out bool isNewestIntact));
        ISnapshotWriter writer = _rig.Directory.Snapshots.Create(Make.Metadata(290));
        writer.Write(new byte[1000]);
        _rig.Settle().Log.TrimTo(new LogIndex(190));
        _rig.Settle();
        return (writer, isNewestIntact);
    }
}
