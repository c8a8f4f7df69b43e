using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json.Nodes;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Simulation;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Wal.Tests;

/// <summary>How a new owner loads the log in a store, and raises its zxid.</summary>
public sealed class OwnedLogTests
{
    private const byte OldLevel = FeatureLevels.LogGaps - 1;

    private readonly MemoryRecords _records = new(1);
    private int _blockBytes = 4 << 10;
    private RecordDisk _disk = null!;
    private DataDirectory _directory = null!;
    private OwnedLog _log = null!;

    [Theory]
    [InlineData(OldLevel)]
    [InlineData(FeatureLevels.LogGaps)]
    public void Later_owners_get_the_tree_and_the_gaps_of_all_earlier_ones(byte level)
    {
        for (long zxid = 1000; zxid <= 4000; zxid += 1000)
        {
            TakeOver().Leap(zxid, level);
            Write(znodes: 3);
            ulong digest = _log.Tree.Digest;
            Assert.Equal((zxid + 4, digest), (TakeOver().Tree.LastApplied, _log.Tree.Digest));
            Assert.Equal(zxid, _log.Tree.HistoryHorizon);

            // Silos of the old level need a snapshot after each gap.
            Assert.Equal(level == OldLevel ? zxid : 1000, _directory.Snapshots.Latest!.Index.Value);
        }

        Assert.Equal([new(1005, 2000), new(2005, 3000), new ZxidGap(3005, 4000)], _log.Gaps);
    }

    [Fact]
    public void A_take_over_after_a_crash_reads_each_record_once_and_does_not_write_the_tree()
    {
        TakeOver().Leap(1000, OldLevel);
        Write(znodes: 1500);
        TakeOver().Leap(10_000, OldLevel);
        Write(znodes: 600);

        int changes = _records.Changes;
        _records.Reads.Clear();
        TakeOver().Leap(20_000, FeatureLevels.LogGaps);
        Assert.InRange(_records.Changes - changes, 1, 20);

        // Only the first and the last blocks of a file are looked at earlier, and unused records for their etags.
        int records = _records.Reads.Distinct().Count();
        Assert.InRange(records, 1000, int.MaxValue);
        Assert.InRange(_records.Reads.Count - records, 0, 50);
    }

    [Theory]
    [InlineData(OldLevel)]
    [InlineData(FeatureLevels.LogGaps)]
    public void A_crash_during_a_leap_loses_nothing_and_leaves_no_gap_unrecorded(byte level)
    {
        TakeOver().Leap(1000, level);
        for (int writes = 0; ; writes++)
        {
            TakeOver();
            Write(znodes: 1);
            (long last, ulong digest) = (TakeOver().Tree.LastApplied, _log.Tree.Digest);
            long zxid = _log.HighestZxid + 1000;
            _records.CrashAfter(writes);
            bool hasCrashed = Record.Exception(() => _log.Leap(zxid, level)) is SimCrashException;
            _records.Restart();

            Assert.Equal(digest, TakeOver().Tree.Digest);
            Assert.True(_log.Tree.LastApplied == zxid ? _log.Gaps.Contains(new(last + 1, zxid)) : hasCrashed);
            if (!hasCrashed)
            {
                Assert.InRange(writes, 3, 100);
                return;
            }
        }
    }

    [Theory]
    [InlineData("snapshot-")]
    [InlineData("log-000000000001")]
    public void A_log_with_a_gap_that_lacks_a_file_is_refused(string lost)
    {
        TakeOver().Leap(1000, FeatureLevels.LogGaps);
        Write(znodes: 40);
        TakeOver().Leap(2000, FeatureLevels.LogGaps);
        _disk.Delete("/coord/" + _disk.List("/coord").Single(name => name.StartsWith(lost, StringComparison.Ordinal)));
        _disk.SyncDirectory("/coord");
        Assert.Throws<StorageException>(TakeOver);
    }

    [Fact]
    public void The_entries_before_a_gap_count_towards_the_next_snapshot()
    {
        TakeOver().Leap(1000, FeatureLevels.LogGaps);
        Write(znodes: 40);
        TakeOver().Leap(2000, FeatureLevels.LogGaps);
        TakeOver();
        Assert.InRange(_directory.Log.OverheadBytes, 40_000, 80_000);
    }

    [Fact]
    public void The_oldest_gaps_are_joined_and_never_forgotten()
    {
        TakeOver();
        IReadOnlyList<ZxidGap> gaps = [];
        for (long first = 10; first <= 3000; first += 10)
        {
            gaps = GapFile.Add("/coord", _disk, gaps, new(first, first + 4));
        }

        gaps = TakeOver().Gaps;
        Assert.Equal((256, new ZxidGap(10, 454), new ZxidGap(3000, 3004)), (gaps.Count, gaps[0], gaps[^1]));
    }

    [Fact]
    public void Records_of_the_first_format_open_whole_whenever_their_owners_crash_and_go_once_they_are_unused()
    {
        _blockBytes = 64 << 10;
        string[] old = LoadReleasedRows();
        ulong? digest = null;
        for (int writes = 0; digest is null || writes < 30; writes += 3)
        {
            _records.CrashAfter(writes);
            Exception? crash = Record.Exception(() => TakeOver().Leap(_log.HighestZxid + 1, OldLevel));
            Assert.True(crash is null or SimCrashException, $"{crash}");
            _records.Restart();
            Assert.Equal(digest ??= TakeOver().Tree.Digest, TakeOver().Tree.Digest);
        }

        Assert.InRange(_log.Tree.ZnodeCount, 60, 100);
        _disk.List("/coord").ToList().ForEach(name => _disk.Delete($"/coord/{name}"));
        _records.AssertNothingIsLeftBehind(_disk);
        Assert.Empty(_records.Blocks.Intersect(old));
    }

    private string[] LoadReleasedRows()
    {
        using var archive = new TarReader(new GZipStream(
            File.OpenRead(Path.Combine(AppContext.BaseDirectory, "0.4.0.tar.gz")), CompressionMode.Decompress));
        TarEntry entry;
        while ((entry = archive.GetNextEntry()!).Name != "owner-postgres/rows.json")
        {
        }

        foreach ((string key, JsonNode? row) in JsonNode.Parse(entry.DataStream!)!.AsObject())
        {
            _records.Write(key.Split('/')[1], Convert.FromBase64String((string)row!["Bytes"]!["$value"]!), null);
        }

        return [.. _records.Blocks];
    }

    private OwnedLog TakeOver()
    {
        _disk = _records.Disk(blockBytes: _blockBytes);
        _directory = DataDirectory.Open("/coord", OwnedLog.Adapt(Make.SmallOptions), _disk);
        return _log = new OwnedLog(_directory, _disk);
    }

    // Appends a session and znodes of 1,000 bytes, and applies them as the replica would.
    private void Write(int znodes)
    {
        _directory.Start(new Recorder());
        for (int i = 0; i <= znodes; i++)
        {
            long zxid = _log.Tree.LastApplied + 1;
            var entry = new Entry(new(zxid), new(2), EntryKind.Command, CommandAt(zxid, isSession: i == 0));
            EntryReplay.Apply(_log.Tree, entry, new ApplyResult());
            _directory.Log.Append([entry], Make.HardState(2), zxid);
            while (_directory.RunOnce())
            {
            }
        }
    }

    private static byte[] CommandAt(long zxid, bool isSession)
    {
        JuteWriter command = new(), body = new();
        if (isSession)
        {
            CommandCodec.WriteCreateSession(command, zxid, zxid, 0, new byte[32], 30_000);
            return command.Written.ToArray();
        }

        body.WriteString($"/{zxid}");
        body.WriteBuffer(Make.Entry(zxid, bytes: 1000).Payload.Span);
        body.WriteInt(1);
        body.WriteInt((int)Permissions.All);
        body.WriteString("world");
        body.WriteString("anyone");
        body.WriteInt(0);
        CommandCodec.WriteRequest(command, default, zxid, 0, 0, 0, OpCode.Create, [], body.Written);
        return command.Written.ToArray();
    }
}
