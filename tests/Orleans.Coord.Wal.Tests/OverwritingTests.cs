using Orleans.Coord.Simulation;

namespace Orleans.Coord.Wal.Tests;

/// <summary>A segment that is written over an old one, without zeros in between.</summary>
public sealed class OverwritingTests
{
    // With 100-byte entries appended one by one, each batch is one sector.
    private const int Sector = 512;
    private readonly Rig _rig = new Rig().Open();

    [Fact]
    public void The_old_content_stays_and_is_never_taken_for_new()
    {
        WriteOver();
        Assert.False(_rig.Disk.IsZero(_rig.Segments[^1], (20 * Sector) + 1));
        foreach (CrashKind kind in new[] { CrashKind.Kill, CrashKind.PowerLoss })
        {
            _rig.Reopen(kind).AssertHolds(_rig.Log.FirstIndex.Value, 300);
            Assert.Empty(_rig.Directory.Notes);
        }

        _rig.AppendEach(301, 320).Reopen().AssertHolds(_rig.Log.FirstIndex.Value, 320);
    }

    [Fact]
    public void Many_small_old_files_do_not_push_out_one_that_can_be_a_segment()
    {
        long full = _rig.Options.SegmentBytes;
        var old = new OldFiles(Rig.Folder, _rig.Options with { LeastReusedBytes = 1 }, _rig.Disk, () => true);
        foreach (long bytes in Enumerable.Repeat(full / 8, 20).Append(full))
        {
            using (IDiskFile file = _rig.Disk.Create($"{Rig.Folder}/trimmed"))
            {
                file.Allocate(bytes);
            }

            old.Add($"{Rig.Folder}/trimmed");
            while (old.RunOnce())
            {
            }
        }

        using IDiskFile? spare = old.TryTake($"{Rig.Folder}/next", bytes => bytes == full, out _);
        Assert.NotNull(spare);
    }

    [Theory]
    [InlineData("added")]
    [InlineData("taken")]
    [InlineData("shortened")]
    public void An_old_file_that_somebody_has_made_read_only_is_deleted(string when)
    {
        var disk = new SimDisk(1);
        using (IDiskFile file = disk.Create("/trimmed"))
        {
            file.Allocate(3 << 20);
        }

        bool isReadOnly = when == "added";
        disk.Fault = (operation, _) => isReadOnly && operation == "open" ? DiskError.AccessDenied : null;
        var old = new OldFiles("/", _rig.Options, disk, hasRoom: () => false);
        old.Add("/trimmed");
        isReadOnly = true;
        if (when == "taken")
        {
            Assert.Null(old.TryTake("/next", _ => true, out _));
        }

        old.RunOnce();
        Assert.Empty(disk.Files);
    }

    [Fact]
    public void Older_versions_are_told_before_they_can_meet_such_a_segment()
    {
        bool isNamed = false;
        for (int operations = 0; !isNamed; operations++)
        {
            Rig rig = new Rig().Open().AppendEach(1, 200).Snapshot(190);
            rig.Log.TrimTo(new LogIndex(190));
            rig.Settle().AppendEach(201, 285);
            string[] before = rig.Segments;
            rig.Disk.CrashAfter(operations);
            try
            {
                rig.AppendEach(286, 286);
            }
            catch (SimCrashException)
            {
                // Anywhere between the end of one segment and the first batch of the next.
            }

            rig.Disk.Restart(CrashKind.Kill);
            isNamed = rig.Segments.Length > before.Length;
            Assert.True(!isNamed || Manifest.Read(rig.Disk, Rig.Folder)!.Format == 2);
        }
    }

    [Fact]
    public void An_unfinished_batch_is_cut_and_a_damaged_one_needs_the_operators_word()
    {
        WriteOver();
        _rig.Append(Make.Entries(301, 360, bytes: 180));
        _rig.Disk.CrashAfter(0);
        Assert.Throws<SimCrashException>(() => _rig.Settle());
        _rig.Reopen().AssertHolds(_rig.Log.FirstIndex.Value, 300);
        _rig.Disk.FlipBit(_rig.Segments[^1], (15 * Sector) + 100, 3);
        Assert.Contains("--accept-tail-loss", _rig.Refused(), StringComparison.Ordinal);
    }

    // The last segment has the entries from 286 on, in the first sectors of a file that was full.
    private void WriteOver()
    {
        _rig.AppendEach(1, 200).Snapshot(190);
        _rig.Log.TrimTo(new LogIndex(190));
        _rig.Settle().AppendEach(201, 300);
        Assert.Equal(_rig.Options.SegmentBytes, _rig.Disk.LengthOf(_rig.Segments[^1]));
    }
}
