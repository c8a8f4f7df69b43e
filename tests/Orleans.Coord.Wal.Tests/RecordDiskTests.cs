using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal.Tests;

/// <summary>A replica's data in a store of records: one owner at a time, whatever the store does.</summary>
public sealed class RecordDiskTests
{
    private static readonly WalOptions _options = Make.SmallOptions;
    private readonly MemoryRecords _records = new(1);

    [Fact]
    public void Entries_and_snapshots_come_back_to_the_next_owner()
    {
        Recorder recorder = new();
        DataDirectory first = Open("first", recorder);
        for (int i = 1; i <= 200; i++)
        {
            first.Log.Append([Make.Entry(i, bytes: 700)], Make.HardState(1), i);
            Finish(first);
        }

        ISnapshotWriter writer = first.Snapshots.Create(Make.Metadata(150));
        writer.Write(new byte[100_000]);
        writer.Commit();
        Finish(first);
        DataDirectory second = Open("second", new Recorder());
        Assert.Equal(first.Incarnation, second.Incarnation);
        Assert.Equal(150, second.Snapshots.Latest!.Index.Value);
        Make.AssertEqual(Make.Entries(1, 200, bytes: 700), Make.ReadAll(second.Log));
        Assert.Equal(1, second.Log.HardState.Term.Value);
    }

    [Fact]
    public void A_start_asks_for_many_blocks_at_once()
    {
        DataDirectory first = Open("first", new Recorder());
        for (int i = 1; i <= 400; i++)
        {
            first.Log.Append([Make.Entry(i, bytes: 3000)], null, i);
            Finish(first);
        }

        int before = _records.Questions;
        Make.AssertEqual(Make.Entries(1, 400, bytes: 3000), Make.ReadAll(Open("second", new Recorder()).Log));
        Assert.InRange(_records.Blocks.Count, 300, int.MaxValue);
        Assert.InRange(_records.Questions - before, 1, _records.Blocks.Count / 4);
    }

    [Theory]
    [InlineData(true, 5, 20)]
    [InlineData(false, 1, 4)]
    public void A_sync_writes_many_blocks_at_once_only_for_the_log(bool isLog, int least, int most)
    {
        RecordDisk disk = _records.Disk();
        disk.TryLock("", out _);
        IDiskFile file = disk.Create("/" + (isLog ? FileNames.Segment(1) : "f"));
        file.Write(0, Enumerable.Repeat((byte)7, 20 * disk.BlockBytes).ToArray());
        file.Sync();
        Assert.Equal(40, _records.Blocks.Count);
        Assert.InRange(_records.MostAtOnce, least, most);
    }

    [Fact]
    public void Of_two_owners_the_later_one_writes_and_the_earlier_one_stops_with_its_name()
    {
        Recorder recorder = new();
        RecordDisk disk = _records.Disk("first");
        DataDirectory first = DataDirectory.Open("/data", _options, disk);
        first.Start(recorder);
        first.Log.Append([Make.Entry(1)], null, 1);
        Finish(first);
        DataDirectory second = Open("silo coord-2", new Recorder());
        first.Log.Append([Make.Entry(2)], null, 2);
        Finish(first);
        Assert.True(disk.IsLost);
        Assert.Contains("silo coord-2 has taken this replica over", recorder.Error!.Message);
        Assert.Equal(1, recorder.Token);

        Recorder seconds = new();
        DataDirectory third = Open("third", seconds);
        Make.AssertEqual(Make.Entries(1, 1), Make.ReadAll(third.Log));
        third.Log.Append([Make.Entry(2, term: 2)], null, 1);
        Finish(third);
        Assert.Equal(1, seconds.Token);
        Assert.NotNull(second);
    }

    [Fact]
    public void An_owner_says_so_if_the_store_has_gone_back_in_time()
    {
        Recorder recorder = new();
        DataDirectory owner = Open("the only one", recorder);
        ReadOnlyMemory<byte> old = _records.Read(RecordDisk.HeadName)!.Value.Bytes;
        owner.Log.Append([Make.Entry(1)], null, 1);
        Finish(owner);
        _records.Write(RecordDisk.HeadName, old, _records.Read(RecordDisk.HeadName)!.Value.Etag);
        owner.Log.Append([Make.Entry(2)], null, 2);
        Finish(owner);
        Assert.StartsWith("The database has lost writes that it had confirmed", recorder.Error!.Message);
    }

    [Fact]
    public void A_failover_that_loses_only_unconfirmed_writes_stops_nobody()
    {
        using RecordDisk disk = _records.Disk();
        disk.TryLock("/", out _);
        _records.BeforeHead = () =>
        {
            // The standby has the last confirmed head, but not under the etag that the owner has tried.
            _records.BeforeHead = null;
            StoredRecord head = _records.Read(RecordDisk.HeadName)!.Value;
            _records.Write(RecordDisk.HeadName, head.Bytes, head.Etag);
        };
        disk.Create("/a").Sync();
        Assert.False(disk.IsLost);
    }

    [Fact]
    public void A_sync_names_no_blocks_that_a_failover_has_lost()
    {
        using RecordDisk disk = _records.Disk();
        disk.TryLock("/", out _);
        IDiskFile file = disk.Create("/a");
        file.Write(0, Enumerable.Repeat((byte)1, 20_000).ToArray());
        _records.BeforeHead = () =>
        {
            _records.BeforeHead = null;
            _records.DeleteAll([_records.Blocks[^1]]);
            throw new IOException("the primary has died");
        };
        Assert.Equal(DiskError.RolledBack, Assert.Throws<DiskException>(file.Sync).Error);
        using RecordDisk next = _records.Disk();
        next.TryLock("/", out _);
        Assert.Empty(next.List("/"));
    }

    [Fact]
    public void Of_two_who_take_it_at_once_one_is_refused_and_hears_of_the_other()
    {
        var racing = new RacingRecords(_records, () => _records.Disk("the other").TryLock("", out _));
        using var disk = new RecordDisk(racing, "this one") { DeletesByItself = false };
        Assert.Null(disk.TryLock("", out string owner));
        Assert.Equal("the other", owner);
    }

    [Fact]
    public void An_owner_that_writes_meanwhile_does_not_keep_another_from_taking_over()
    {
        RecordDisk disk = _records.Disk("first");
        disk.TryLock("", out _);
        int writes = 3;
        var racing = new RacingRecords(_records, () => disk.Create($"/{writes}").Sync(), () => writes-- > 0);
        var second = new RecordDisk(racing, "second") { DeletesByItself = false };
        Assert.NotNull(second.TryLock("", out _));
        Assert.Equal(3, second.List("/").Count);
        Assert.Throws<DiskException>(() => disk.Create("/late").Sync());
        second.Dispose();
    }

    [Fact]
    public async Task A_store_that_does_not_answer_makes_the_log_wait_and_loses_nothing()
    {
        Recorder recorder = new();
        List<string> told = [];
        var disk = new RecordDisk(_records, "patient", error => told.Add(error?.Message ?? "back"));
        DataDirectory directory = DataDirectory.Open("/data", _options, disk);
        directory.Start(recorder);
        _records.IsAway = true;
        directory.Log.Append([Make.Entry(1)], null, 1);
        Task writing = Task.Run(() => Finish(directory));
        while (told.Count == 0)
        {
            await Task.Delay(1);
        }

        Assert.Equal(long.MinValue, recorder.Token);
        Assert.False(disk.IsAnswering);
        _records.IsAway = false;
        await writing;
        Assert.Equal(1, recorder.Token);
        Assert.Equal(["no answer", "back"], told.Distinct());
        disk.Dispose();
    }

    [Fact]
    public void A_store_counts_as_back_even_if_only_its_answer_was_lost()
    {
        using RecordDisk disk = _records.Disk();
        disk.TryLock("/", out _);
        _records.FailEvery = 5;
        for (int i = 0; i < 100; i++)
        {
            disk.Create("/" + i).Sync();
            Assert.True(disk.IsAnswering);
        }
    }

    [Fact]
    public async Task A_process_that_ends_does_not_wait_for_a_store_that_is_away()
    {
        Recorder recorder = new();
        RecordDisk disk = _records.Disk();
        DataDirectory directory = DataDirectory.Open("/data", _options, disk);
        directory.Start(recorder);
        _records.IsAway = true;
        directory.Log.Append([Make.Entry(1)], null, 1);
        Task writing = Task.Run(() => Finish(directory));
        disk.StopWaiting();
        await writing;
        Assert.Equal(long.MinValue, recorder.Token);
        Assert.NotNull(recorder.Error);
    }

    [Fact]
    public void A_damaged_head_is_named_and_nothing_is_taken_over()
    {
        Open("first", new Recorder());
        StoredRecord head = _records.Read(RecordDisk.HeadName)!.Value;
        byte[] damaged = head.Bytes.ToArray();
        damaged[20] ^= 1;
        _records.Write(RecordDisk.HeadName, damaged, head.Etag);
        string message = Assert.Throws<StorageException>(() => Open("second", new Recorder())).Message;
        Assert.Contains("head", message);
        Assert.Contains("checksum", message);
    }

    [Fact]
    public void A_damaged_head_with_a_right_checksum_is_read_or_named()
    {
        const int Rounds = 1_000;
        RecordDisk disk = _records.Disk();
        disk.TryLock("", out _);
        IDiskFile file = disk.Create("/f");
        foreach (int bytes in (int[])[10_000, 20])
        {
            file.Write(0, Enumerable.Repeat((byte)7, bytes).ToArray());
            file.Sync();
        }

        byte[] whole = PackedRecord.Unpack(_records.Read(RecordDisk.HeadName)!.Value.Bytes.Span)!.Value.Content;
        var random = new SplitMix64(13);
        int refused = 0;
        for (int round = 0; round < Rounds; round++)
        {
            byte[] record = PackedRecord.Pack(1, Corpus.Damage(random, whole));
            if (Record.Exception(() => HeadRecord.Decode(record, disk)) is { } refusal)
            {
                Assert.Contains(RecordDisk.HeadName, Assert.IsType<DiskException>(refusal).Message);
                refused++;
            }
        }

        Assert.InRange(refused, Rounds / 10, Rounds * 9 / 10);
    }

    [Theory]
    [InlineData(0, 10, 10)]
    [InlineData(4090, 20, 9000)]
    [InlineData(8192, 4096, 12_288)]
    public void Bytes_that_were_cut_off_do_not_come_back(long offset, int count, long length)
    {
        RecordDisk disk = _records.Disk();
        disk.TryLock("", out _);
        IDiskFile file = disk.Create("/f");
        file.Write(offset, Enumerable.Repeat((byte)7, count).ToArray());
        file.Sync();
        file.Truncate(0);
        file.Allocate(length);
        file.Sync();
        RecordDisk next = _records.Disk();
        next.TryLock("", out _);
        byte[] content = new byte[length];
        Assert.Equal(length, next.Open("/f").Read(0, content));
        Assert.DoesNotContain((byte)7, content);
    }

    [Fact]
    public void A_write_without_news_adds_nothing_to_the_log_but_notices_a_new_owner()
    {
        Recorder recorder = new();
        DataDirectory first = Open("first", recorder);
        first.Log.Append([Make.Entry(1)], Make.HardState(1), 1);
        Finish(first);
        long bytes = first.LogBytesAfter(default);
        for (int token = 2; token <= 100; token++)
        {
            first.Log.Append([], Make.HardState(1), token);
            Finish(first);
        }

        Assert.Equal((100, bytes), (recorder.Token, first.LogBytesAfter(default)));
        Open("second", new Recorder());
        first.Log.Append([], Make.HardState(1), 101);
        Finish(first);
        Assert.Equal(100, recorder.Token);
        Assert.Contains("second has taken this replica over", recorder.Error!.Message);
    }

    [Fact]
    public void A_block_that_conflicts_with_its_own_repeated_insert_gets_another_name()
    {
        RecordDisk disk = _records.Disk();
        disk.TryLock("", out _);
        _records.Write(new BlockId(1, 0).Name, PackedRecord.Pack(1, new byte[disk.BlockBytes / 2]), null);
        byte[] content = [.. Enumerable.Repeat((byte)7, disk.BlockBytes)];
        IDiskFile file = disk.Create("/f");
        file.Write(0, content);
        file.Sync();
        _records.AssertNothingIsLeftBehind(disk);

        RecordDisk next = _records.Disk();
        next.TryLock("", out _);
        byte[] read = new byte[content.Length];
        next.Open("/f").Read(0, read);
        Assert.Equal(content, read);
    }

    [Fact]
    public void A_claim_of_a_head_that_has_changed_since_is_lost()
    {
        RecordDisk owner = _records.Disk();
        Assert.True(owner.TryClaim(null));
        StoredRecord? watched = _records.Read(RecordDisk.HeadName);
        owner.Touch();
        Assert.False(_records.Disk().TryClaim(watched));
        Assert.False(_records.Disk().TryClaim(null));
        owner.Touch();
        Assert.True(_records.Disk().TryClaim(_records.Read(RecordDisk.HeadName)));
        Assert.Equal(DiskError.TakenOver, Assert.Throws<DiskException>(() => owner.Touch()).Error);
    }

    [Fact]
    public void An_owner_on_Windows_finds_the_files_of_one_on_Linux_and_leaves_it_its_own()
    {
        RecordDisk linux = _records.Disk();
        linux.TryLock("", out _);
        linux.Create("/coord/kept").Sync();
        linux.Create("/coord/old").Sync();

        RecordDisk windows = _records.Disk();
        windows.TryLock("", out _);
        Assert.Equal(["kept", "old"], windows.List(@"\coord").Order());
        windows.Open(@"/coord\kept").Dispose();
        windows.Delete(@"/coord\old");
        windows.Create(@"/coord\new.tmp").Sync();
        windows.Rename(@"/coord\new.tmp", @"/coord\new");
        windows.SyncDirectory("/coord");

        RecordDisk next = _records.Disk();
        next.TryLock("", out _);
        Assert.Equal(["kept", "new"], next.List("/coord").Order());
    }

    [Theory]
    [InlineData(@"/coord\other", "other windows")]
    [InlineData("/coord/linux", "linux")]
    public void Names_that_were_stored_with_the_separator_of_Windows_count_unless_there_are_others(
        string path, string found)
    {
        RecordDisk disk = _records.Disk();
        Dictionary<string, RecordFile> files = new[] { @"/coord\windows", path }
            .ToDictionary(name => name, name => new RecordFile(disk, name, hasSmallBlocks: true));
        var head = new HeadRecord { Epoch = 1, PackedSince = 1, Files = files };
        _records.Write(RecordDisk.HeadName, head.Encode(), null);
        disk.TryLock("", out _);
        Assert.Equal(found.Split(' '), disk.List("/coord").Order());
    }

    private DataDirectory Open(string owner, Recorder recorder)
    {
        DataDirectory directory = DataDirectory.Open("/data", _options, _records.Disk(owner));
        directory.Start(recorder);
        return directory;
    }

    private static void Finish(DataDirectory directory)
    {
        while (directory.RunOnce())
        {
        }
    }

    // Somebody else comes between the first read and the first write.
    private sealed class RacingRecords(IRecordStore inner, Action between, Func<bool>? again = null) : IRecordStore
    {
        private bool _raced;

        public StoredRecord? Read(string name)
        {
            StoredRecord? record = inner.Read(name);
            if (again?.Invoke() ?? !_raced)
            {
                _raced = true;
                between();
            }

            return record;
        }

        public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag) => inner.Write(name, bytes, etag);

        public void DeleteAll(IReadOnlyList<string> names) => inner.DeleteAll(names);
    }
}
