using System.Text;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Simulation;

namespace Orleans.Coord.Wal.Tests;

/// <summary>
/// The files of a data directory from the <see cref="Corpus"/>, as they are and damaged many times. Most damage gets a
/// right checksum, because otherwise it would never reach the code that reads the fields.
/// </summary>
public sealed class CorpusTests
{
    private const int Entries = 14;

    [Fact]
    public void The_directory_of_the_corpus_is_read()
    {
        Rig rig = Fill([.. Corpus.All]).Open();
        rig.AssertHolds(1, Entries);
        Assert.Equal(2, rig.Directory.Snapshots.ReadChunks(rig.Directory.Snapshots.Latest!).Count());
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void A_damaged_directory_can_be_used_or_is_refused_with_a_sentence(ulong seed, bool packs)
    {
        const int Rounds = 4_000;
        var random = new SplitMix64(seed);
        (string Name, byte[] Bytes)[] whole = packs ? MakeHealthy(packs) : [.. Corpus.All];
        ulong incarnation = Fill(whole).Open().Directory.Incarnation;
        int refused = 0;
        for (int round = 0; round < Rounds; round++)
        {
            (string Name, byte[] Bytes)[] files = [.. whole];
            ref (string Name, byte[] Bytes) file = ref files[random.Below(files.Length)];
            file.Bytes = random.Below(4) == 0 ? Corpus.Damage(random, file.Bytes)
                : FileNames.IsSegment(file.Name, out long number)
                    ? Forge(random, file.Bytes, Sector.Seed(incarnation, number))
                : FileNames.IsSnapshot(file.Name, out _, out _) ? ForgeSnapshot(random, file.Bytes)
                : file.Name == FileNames.Manifest ? ForgeManifest(random, file.Bytes)
                : Corpus.Damage(random, file.Bytes);
            Rig rig = Fill(files);
            rig.Options = rig.Options with { AcceptTailLoss = random.Below(2) == 0 };
            try
            {
                Use(rig.Open());
            }
            catch (StorageException e)
            {
                Assert.Contains(Rig.Folder, e.Message, StringComparison.Ordinal);
                refused++;
            }
        }

        Assert.InRange(refused, Rounds / 10, Rounds * 9 / 10);
    }

    [Theory]
    [InlineData(FileNames.Peers, "2 00000000000000a2\n3 ffffffffffffffff\n")]
    [InlineData(FileNames.Refused, "2\n3\n")]
    [InlineData(FileNames.Shown, "2 7 00000000000000b2 900\n3 1 0000000000000000 0\n")]
    [InlineData(FileNames.Member, "member 1\nensemble coord\n")]
    [InlineData(FileNames.Voters, "voters 1 2 255\n")]
    [InlineData(FileNames.Imported, "tree 00000000000000a3\n")]
    public void A_damaged_text_file_can_be_used_or_is_refused_with_a_sentence(string name, string healthy)
    {
        const int Rounds = 2_000;
        var random = new SplitMix64(3);
        Assert.True(IsUsable(healthy));
        int usable = Enumerable.Range(0, Rounds).Count(
            _ => IsUsable(Encoding.ASCII.GetString(Corpus.Damage(random, Encoding.ASCII.GetBytes(healthy)))));
        Assert.InRange(usable, 1, Rounds - 1);

        bool IsUsable(string text)
        {
            SimDisk disk = Fill([]).Disk;
            TextFile.Write(disk, Rig.Folder, FileNames.Peers, "2 00000000000000a2\n");
            TextFile.Write(disk, Rig.Folder, name, text);
            try
            {
                new PeerRegistry(Rig.Folder, disk).Judge(new ReplicaId(2), new PeerIdentity(0xa2, 8, 1, 900));
                DirectoryOwner.Settle(Rig.Folder, disk, new ReplicaId(1), "coord");
                FirstVoters.Settle(Rig.Folder, disk, []);
                FirstTree.Read(Rig.Folder, disk);
                return true;
            }
            catch (StorageException e)
            {
                Assert.Contains(Rig.Folder, e.Message, StringComparison.Ordinal);
                return false;
            }
        }
    }

    [Fact]
    public void The_corpus_of_healthy_runs_can_be_written_anew()
    {
        (string Name, byte[])[] files = MakeHealthy(packs: false);
        Corpus.Update(files);
        Assert.True(files.Count(static file => FileNames.IsSegment(file.Name, out _)) > 1);
    }

    private static (string, byte[])[] MakeHealthy(bool packs)
    {
        Rig rig = new Rig { Options = Make.SmallOptions with { SegmentBytes = 4 << 10, QuickSegmentBytes = 4 << 10 } };
        rig.Open();
        if (packs)
        {
            rig.Log.AllowPacking();
        }

        rig.Append(Make.Entries(1, 6), Make.HardState(1));
        rig.Settle().AppendEach(7, Entries).Snapshot(5, chunks: 2);
        return
        [
            .. rig.Disk.Files.Where(static path => !path.EndsWith(FileNames.Temporary, StringComparison.Ordinal))
                .Select(path => (Path.GetFileName(path), Read(rig.Disk, path))),
        ];
    }

    private static void Use(Rig rig)
    {
        Make.ReadAll(rig.Log);
        if (rig.Directory.Snapshots.Latest is { } snapshot)
        {
            Assert.All(rig.Directory.Snapshots.ReadChunks(snapshot), static chunk => Assert.False(chunk.IsEmpty));
        }
    }

    // Headers are at the beginning of a sector.
    private static byte[] Forge(SplitMix64 random, byte[] segment, uint seed)
    {
        const int HeaderBytes = 96;
        byte[] copy = [.. segment];
        int offset = random.Below(copy.Length / Sector.Bytes) * Sector.Bytes;
        Span<byte> sector = copy.AsSpan(offset, Sector.Bytes);
        Sector.Check(sector, seed, offset, out uint tag);
        Corpus.Damage(random, sector[..(random.Below(4) > 0 ? HeaderBytes : Sector.DataBytes)]);
        Sector.Seal(sector, seed, offset, tag);
        return copy;
    }

    private static byte[] ForgeSnapshot(SplitMix64 random, byte[] file)
    {
        int end = SnapshotFileFormat.HeaderBytes + SnapshotFileFormat.ConfigurationBytes(file);
        SnapshotMetadata real = SnapshotFileFormat.Decode(file.AsSpan(0, end))!;
        var forged = new SnapshotMetadata(
            new LogIndex(Forge(random, real.Index.Value)), new Term(Forge(random, real.Term.Value)),
            Corpus.Damage(random, real.Configuration.ToArray()));
        return [.. SnapshotFileFormat.Header(forged), .. file[end..]];
    }

    private static byte[] ForgeManifest(SplitMix64 random, byte[] file)
    {
        SimDisk disk = Fill([(FileNames.Manifest, file)]).Disk;
        (ulong incarnation, long generation, long newest, int format) = Manifest.Read(disk, Rig.Folder)!;
        new Manifest(incarnation, Forge(random, generation), Forge(random, newest), (int)Forge(random, format))
            .Write(disk, Rig.Folder);
        return Read(disk, Path.Combine(Rig.Folder, FileNames.Manifest));
    }

    private static long Forge(SplitMix64 random, long real)
    {
        long[] wrong = [real - 1, real + 1, 0, -1, long.MinValue, long.MaxValue];
        return random.Below(2) == 0 ? real : wrong[random.Below(wrong.Length)];
    }

    private static Rig Fill((string Name, byte[] Bytes)[] files)
    {
        var rig = new Rig();
        rig.Disk.CapacityBytes = 1 << 20;
        rig.Disk.CreateDirectory(Rig.Folder);
        foreach ((string name, byte[] bytes) in files)
        {
            using IDiskFile file = rig.Disk.Create(Path.Combine(Rig.Folder, name));
            file.Write(0, bytes);
        }

        return rig;
    }

    private static byte[] Read(SimDisk disk, string path)
    {
        using IDiskFile file = disk.Open(path);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes);
        return bytes;
    }
}
