namespace Orleans.Coord.Wal.Tests;

/// <summary>The second format of a disk in records: they are written over, and the head moves on.</summary>
public sealed class PackedDiskTests
{
    private readonly MemoryRecords _records = new(1);

    [Fact]
    public void Many_owners_write_over_the_same_records_and_delete_none()
    {
        for (byte fill = 1; fill <= 50; fill++)
        {
            using RecordDisk disk = Claim();
            Assert.True(fill == 1 || Holds(disk, "/f", (byte)(fill - 1)));
            Put(disk, "/f", fill);
        }

        // The old file and the new one, with ten blocks each.
        Assert.Equal((20, 0), (_records.Blocks.Count, _records.MostDeletedAtOnce));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_deposed_owner_cannot_write_over_what_the_next_one_has_stored(bool knowsEtags)
    {
        using RecordDisk first = Claim();
        Put(first, "/f", 1);
        Put(first, "/f", 2);
        using RecordDisk deposed = knowsEtags ? first : Claim();
        using RecordDisk next = Claim();
        Put(next, "/g", 3);

        Assert.Equal(DiskError.TakenOver, Assert.Throws<DiskException>(() => Put(deposed, "/h", 4)).Error);
        using RecordDisk last = Claim();
        Assert.True(Holds(last, "/f", 2) && Holds(last, "/g", 3));
    }

    [Fact]
    public void What_a_deposed_owner_inserts_when_it_wakes_is_used_again()
    {
        using RecordDisk deposed = Claim();
        using RecordDisk next = Claim();
        _records.AssertNothingIsLeftBehind(next);
        Assert.Throws<DiskException>(() => Put(deposed, "/f", 1));

        using RecordDisk last = Claim();
        Put(last, "/f", 2);
        Assert.Equal(10, _records.Blocks.Count);
        _records.AssertNothingIsLeftBehind(last);
    }

    [Fact]
    public void A_sync_of_a_deleted_file_takes_no_record_from_another()
    {
        using RecordDisk disk = Claim();
        Put(disk, "/f", 1);
        IDiskFile open = disk.Open("/f");
        open.Write(0, Enumerable.Repeat((byte)9, 5 * disk.BlockBytes).ToArray());
        disk.Delete("/f");
        disk.SyncDirectory("/");
        Put(disk, "/g", 2);
        open.Sync();
        Put(disk, "/h", 3);

        using RecordDisk next = Claim();
        Assert.True(Holds(next, "/g", 2) && Holds(next, "/h", 3));
        _records.AssertNothingIsLeftBehind(next);
    }

    [Fact]
    public void The_head_of_an_idle_log_loses_its_patches()
    {
        using RecordDisk disk = Claim();
        var log = (RecordFile)disk.Create("/log-000000000001.wal");
        byte[] noise = System.Security.Cryptography.RandomNumberGenerator.GetBytes(1000);
        log.Write(0, noise);
        log.Sync();
        Assert.InRange(MovingHead.Read(_records)!.Value.Bytes.Length, 1000, 1500);
        Enumerable.Range(0, 10).ToList().ForEach(_ => log.Touch());
        Assert.InRange(MovingHead.Read(_records)!.Value.Bytes.Length, 1, 500);

        using RecordDisk next = Claim();
        byte[] read = new byte[noise.Length];
        next.Open("/log-000000000001.wal").Read(0, read);
        Assert.Equal(noise, read);
    }

    [Fact]
    public void A_reader_of_a_deleted_file_never_gets_the_bytes_of_another()
    {
        Put(Claim(), "/f", 1);
        using RecordDisk disk = Claim();
        IDiskFile open = disk.Open("/f");
        Put(disk, "/f", 2);
        Put(disk, "/g", 3);
        Assert.Throws<DiskException>(() => open.Read(0, new byte[10]));
    }

    [Fact]
    public void A_head_that_moves_often_leaves_no_records_behind_and_a_deleted_place_still_fences()
    {
        using RecordDisk first = ClaimMoving();
        Put(first, "/f", 1);
        Touch(first, 10);
        using RecordDisk next = ClaimMoving();
        int before = Places();
        Touch(next, 100);
        Assert.Equal(before + 25, Places());

        for (int round = 0; round < 10; round++)
        {
            Assert.Equal(before + 25, Places());
            next.DeleteLeftPlaces();
        }

        Assert.Equal(before, Places());
        Assert.Equal(DiskError.TakenOver, Assert.Throws<DiskException>(() => first.Touch()).Error);
        using RecordDisk last = Claim();
        Assert.True(Holds(last, "/f", 1));

        int Places() => _records.Blocks.Count(name => name.StartsWith("head-", StringComparison.Ordinal));
    }

    [Fact]
    public void An_owner_that_stands_still_in_a_move_cannot_send_readers_to_a_deleted_place()
    {
        using RecordDisk first = ClaimMoving();
        Put(first, "/f", 1);
        Touch(first, 10);
        _records.BeforeHead = () =>
        {
            _records.BeforeHead = null;
            using RecordDisk next = ClaimMoving();
            Touch(next, 20);
            Enumerable.Range(0, 10).ToList().ForEach(_ => next.DeleteLeftPlaces());
        };

        Assert.Equal(DiskError.TakenOver, Assert.Throws<DiskException>(() => Touch(first, 4)).Error);
        using RecordDisk last = Claim();
        Assert.True(Holds(last, "/f", 1));
    }

    [Fact]
    public void A_head_whose_version_runs_out_moves_and_still_fences()
    {
        using RecordDisk first = Claim();
        Put(first, "/f", 1);
        for (int move = 1; move <= 3; move++)
        {
            // All records of this store share one counter.
            _records.Changes = int.MaxValue - (100 * move);
            first.Touch();
            _records.Changes = 1000 * move;
            first.Touch();
            first.Touch();
            Assert.Equal(move, _records.Blocks.Count(name => name.StartsWith("head-", StringComparison.Ordinal)));
        }

        int questions = _records.Questions;
        Assert.NotNull(MovingHead.Read(_records));
        Assert.Equal(questions + 2, _records.Questions);
        using RecordDisk next = Claim();
        Assert.True(Holds(next, "/f", 1));
        Assert.Equal(DiskError.TakenOver, Assert.Throws<DiskException>(() => first.Touch()).Error);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_kill_while_the_head_moves_loses_nothing(int writes)
    {
        using RecordDisk first = Claim();
        Put(first, "/f", 1);
        _records.Changes = int.MaxValue - 100;
        first.Touch();
        _records.Changes = 1000;
        _records.CrashAfter(writes);
        Assert.Throws<Simulation.SimCrashException>(() =>
        {
            first.Touch();
            first.Touch();
        });
        _records.Restart();
        using RecordDisk next = Claim();
        Assert.True(Holds(next, "/f", 1));
    }

    private static void Put(RecordDisk disk, string path, byte fill)
    {
        IDiskFile file = disk.Create("/tmp");
        file.Write(0, Enumerable.Repeat(fill, 5 * disk.BlockBytes).ToArray());
        file.Sync();
        disk.Rename("/tmp", path);
        disk.SyncDirectory("/");
    }

    private static bool Holds(RecordDisk disk, string path, byte fill)
    {
        byte[] content = new byte[5 * disk.BlockBytes];
        return disk.Open(path).Read(0, content) == content.Length && !content.AsSpan().ContainsAnyExcept(fill);
    }

    private static void Touch(RecordDisk disk, int times)
    {
        for (; times > 0; times--)
        {
            disk.Touch();
        }
    }

    private RecordDisk ClaimMoving()
    {
        var disk = new RecordDisk(_records, "a test")
        {
            BlockBytes = 4 << 10,
            MaxPatchBytes = 2 << 10,
            DeletesByItself = false,
            WritesPerPlace = 4,
        };
        Assert.True(disk.TryClaim(MovingHead.Read(_records)));
        return disk;
    }

    private RecordDisk Claim()
    {
        RecordDisk disk = _records.Disk();
        Assert.True(disk.TryClaim(MovingHead.Read(_records)));
        return disk;
    }
}
