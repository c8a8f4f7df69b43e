using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal.Tests;

public sealed class PeerRegistryTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-peers-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_refusal_stays_over_restarts_until_the_same_member_welcomes_this_one()
    {
        PeerRegistry Open() => new(_folder, new NativeDisk());
        Open().NoteAnswer(new ReplicaId(2), isRefused: true);
        Open().NoteAnswer(new ReplicaId(2), isRefused: true);
        Open().NoteAnswer(new ReplicaId(3), isRefused: false);
        Assert.Equal([new ReplicaId(2)], Open().RefusedBy);
        Open().NoteAnswer(new ReplicaId(2), isRefused: false);
        Assert.Empty(Open().RefusedBy);
    }

    [Fact]
    public void A_member_keeps_its_first_incarnation_over_restarts()
    {
        var first = new PeerRegistry(_folder, new NativeDisk());
        Assert.Equal(PeerJudgement.Welcome, first.Judge(new ReplicaId(2), Of(0xABC)));
        Assert.Equal(PeerJudgement.Welcome, first.Judge(new ReplicaId(2), Of(0xABC)));
        Assert.Equal(PeerJudgement.OtherData, first.Judge(new ReplicaId(2), Of(0xDEF)));
        var again = new PeerRegistry(_folder, new NativeDisk());
        Assert.Equal(PeerJudgement.Welcome, again.Judge(new ReplicaId(2), Of(0xABC)));
        Assert.Equal(PeerJudgement.OtherData, again.Judge(new ReplicaId(2), Of(0xDEF)));
        Assert.Equal(PeerJudgement.Welcome, again.Judge(new ReplicaId(3), Of(0xDEF)));
    }

    [Fact]
    public void A_later_holder_of_an_id_takes_all_records_of_the_former_who_is_then_refused()
    {
        // The incarnations of a first holder, and of two disks that claim the next tenure.
        (ulong former, ulong later, ulong wiped) = (0xABD, 0x1_0001_7E4E, 0x2_0001_7E4E);
        var two = new ReplicaId(2);
        PeerRegistry Open() => new(_folder, new NativeDisk());
        PeerRegistry first = Open();
        first.Judge(two, new PeerIdentity(former, 9, 1, 500));
        first.Committed(two, 500);
        first.Save();
        first.NoteAnswer(two, isRefused: true);

        Assert.Equal(PeerJudgement.Welcome, Open().Judge(two, new PeerIdentity(later, 1, 3, 0)));
        Assert.Empty(Open().RefusedBy);
        Assert.Equal(PeerJudgement.Welcome, Open().Judge(two, new PeerIdentity(later, 2, 5, 0)));
        Assert.Equal(PeerJudgement.OtherData, Open().Judge(two, new PeerIdentity(former, 10, 7, 500)));
        Assert.Equal(PeerJudgement.OtherData, Open().Judge(two, new PeerIdentity(wiped, 3, 7, 0)));
    }

    [Theory]
    [InlineData("PEERS")]
    [InlineData("SHOWN")]
    public void No_flipped_bit_is_passed_over_in_silence(string file)
    {
        string path = Path.Combine(_folder, file);
        var registry = new PeerRegistry(_folder, new NativeDisk());
        registry.Judge(new ReplicaId(2), new PeerIdentity(0xABC, 1, 2, 3));
        registry.Judge(new ReplicaId(3), new PeerIdentity(0xDEF, 1, 2, 3));
        byte[] whole = File.ReadAllBytes(path);
        for (int bit = 0; bit < whole.Length * 8; bit++)
        {
            byte[] flipped = [.. whole];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            File.WriteAllBytes(path, flipped);
            Assert.Throws<StorageException>(() => new PeerRegistry(_folder, new NativeDisk()));
        }
    }

    [Fact]
    public void A_member_that_could_not_be_remembered_is_not_known_at_the_next_attempt()
    {
        var disk = new Simulation.SimDisk(1);
        disk.CreateDirectory("/data");
        var registry = new PeerRegistry("/data", disk);
        disk.Fault = (what, _) => what == "sync" ? DiskError.Io : null;
        Assert.Throws<StorageException>(() => registry.Judge(new ReplicaId(2), Of(0xABC)));
        Assert.Throws<StorageException>(() => registry.Judge(new ReplicaId(2), Of(0xABC)));
        disk.Fault = null;
        Assert.Equal(PeerJudgement.Welcome, registry.Judge(new ReplicaId(2), Of(0xABC)));
    }

    [Fact]
    public void A_report_does_not_wait_for_the_disk()
    {
        var member = new ReplicaId(2);
        var disk = new Simulation.SimDisk(1);
        disk.CreateDirectory("/data");
        var registry = new PeerRegistry("/data", disk);
        registry.Judge(member, Of(0xABC));
        registry.Committed(member, 900);
        bool isSaving = false;
        disk.Fault = (what, _) =>
        {
            isSaving = true;
            Assert.True(Task.Run(() => registry.Committed(member, 901)).Wait(TimeSpan.FromMinutes(1)));
            return null;
        };
        registry.Save();
        disk.Fault = null;
        Assert.True(isSaving);
        registry.Save();
        Assert.Equal(901, new PeerRegistry("/data", disk).Find(member)!.Value.LastIndex);
    }

    [Fact]
    public void A_damaged_file_is_refused_by_name()
    {
        File.WriteAllText(Path.Combine(_folder, "PEERS"), "two abc\n");
        StorageException e = Assert.Throws<StorageException>(() => new PeerRegistry(_folder, new NativeDisk()));
        Assert.Contains("PEERS", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_same_run_comes_again_and_a_later_one_with_at_least_as_much()
    {
        var registry = new PeerRegistry(_folder, new NativeDisk());
        Assert.Equal(PeerJudgement.Welcome, Judge(registry, generation: 4, run: 77, last: 0));
        registry.Committed(new ReplicaId(2), 900);
        registry.Save();
        registry = new PeerRegistry(_folder, new NativeDisk());
        Assert.Equal(PeerJudgement.Welcome, Judge(registry, generation: 4, run: 77, last: 900));
        Assert.Equal(PeerJudgement.Welcome, Judge(registry, generation: 6, run: 78, last: 901));
        Assert.Equal(new PeerIdentity(0xABC, 6, 78, 900), registry.Find(new ReplicaId(2)));
    }

    [Theory]
    [InlineData(3, 77, 1000)]
    [InlineData(4, 78, 1000)]
    [InlineData(5, 78, 899)]
    [InlineData(4, 77, 899)]
    public void An_old_copy_is_known_by_its_generation_its_run_or_its_log(long generation, ulong run, long last)
    {
        var registry = new PeerRegistry(_folder, new NativeDisk());
        Judge(registry, generation: 4, run: 77, last: 0);
        registry.Committed(new ReplicaId(2), 900);
        Assert.Equal(
            last < 900 ? PeerJudgement.LostEntries : PeerJudgement.OldCopy, Judge(registry, generation, run, last));
        Assert.Equal(PeerJudgement.Welcome, Judge(registry, generation: 4, run: 77, last: 900));
    }

    [Fact]
    public void The_end_of_a_log_that_a_leader_may_take_back_is_not_held_against_a_member()
    {
        var registry = new PeerRegistry(_folder, new NativeDisk());
        Judge(registry, generation: 4, run: 77, last: 5000);
        Assert.Equal(PeerJudgement.Welcome, Judge(registry, generation: 5, run: 78, last: 4990));
    }

    [Fact]
    public void A_version_that_does_not_say_more_is_judged_by_its_incarnation()
    {
        var registry = new PeerRegistry(_folder, new NativeDisk());
        Judge(registry, generation: 4, run: 77, last: 0);
        registry.Committed(new ReplicaId(2), 900);
        Assert.Equal(PeerJudgement.Welcome, registry.Judge(new ReplicaId(2), Of(0xABC)));
        Assert.Equal(PeerJudgement.OldCopy, Judge(registry, generation: 3, run: 9, last: 900));
    }

    private static PeerIdentity Of(ulong incarnation) => new(incarnation, 0, 0, 0);

    private static PeerJudgement Judge(PeerRegistry registry, long generation, ulong run, long last) =>
        registry.Judge(new ReplicaId(2), new PeerIdentity(0xABC, generation, run, last));
}
