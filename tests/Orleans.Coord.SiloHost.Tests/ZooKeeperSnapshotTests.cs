using Orleans.Coord.Migration.Import;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Snapshot files: every form that ZooKeeper writes, and refusals of all others.</summary>
public sealed class ZooKeeperSnapshotTests : IDisposable
{
    private readonly DataFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData(".gz")]
    [InlineData(".snappy")]
    public void Each_compression_is_read(string suffix)
    {
        byte[] plain = Filled().Build();
        byte[] bytes = suffix switch
        {
            ".gz" => SnapshotBuilder.Gzip(plain),
            ".snappy" => SnapshotBuilder.Snappy(plain),
            _ => plain,
        };
        Assert.Equal(["/a 3 one", "/a/b 0 two"], _folder.With("snapshot.100" + suffix, bytes).Read().Lines());
    }

    [Fact]
    public void An_unknown_compression_is_refused_by_name()
    {
        _folder.With("snapshot.100.zst", Filled());
        Assert.Contains("snapshot.100.zst: snapshots with the ending .zst are not supported", _folder.Refusal());
    }

    [Fact]
    public void Digest_and_zxid_at_the_end_may_be_there_or_not()
    {
        ulong digest = DigestOf(Filled());
        SnapshotBuilder[] all =
        [
            Filled(),
            Filled().Digest(0x100, digest),
            Filled().LastZxid(0x100),
            Filled().Digest(0x100, digest).LastZxid(0x100),
            Filled().Digest(0, 0),
            Filled().Digest(0x100, 0x1234, version: 1),
        ];
        foreach (SnapshotBuilder one in all)
        {
            Assert.Equal(2, _folder.With("snapshot.100", one).Read().Lines().Length);
        }

        Assert.Contains("is the same", _folder.With("snapshot.100", all[1]).Read().Report("read"));
    }

    [Fact]
    public void Another_digest_is_refused_unless_it_is_ignored()
    {
        _folder.With("snapshot.100", Filled().Digest(0x100, 5));
        Assert.Contains("snapshot.100 says 5", _folder.Refusal());
        Assert.Contains("is DIFFERENT", _folder.Read(ignoresDigest: true).Report("read"));
    }

    [Fact]
    public void What_follows_the_end_is_refused()
    {
        Assert.Contains("damaged", _folder.With("snapshot.100", Filled().Rest(0)).Refusal());
        Assert.Contains("more bytes", _folder.With("snapshot.100", Filled().Rest(new byte[500])).Refusal());
    }

    [Theory]
    [InlineData(0x200, 0)]
    [InlineData(0, 0x200)]
    public void Changes_that_the_log_does_not_reach_are_missing(long digestZxid, long lastZxid)
    {
        SnapshotBuilder snapshot = Filled();
        snapshot = digestZxid > 0 ? snapshot.Digest(digestZxid, 1) : snapshot.LastZxid(lastZxid);
        _folder.With("snapshot.100", snapshot);
        Assert.Contains("snapshot.100 has changes up to zxid 0x200, but the log ends with 0x100", _folder.Refusal());
    }

    [Fact]
    public void Cut_anywhere_it_is_refused_by_name()
    {
        byte[] whole = Filled().Build();
        for (int length = 0; length < whole.Length; length++)
        {
            Assert.Contains("snapshot.100", _folder.With("snapshot.100", whole[..length]).Refusal());
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(".gz")]
    [InlineData(".snappy")]
    public void With_any_bit_flipped_it_is_refused_or_read_all_the_same(string suffix)
    {
        byte[] plain = Filled().Build();
        byte[] whole = suffix switch
        {
            ".gz" => SnapshotBuilder.Gzip(plain),
            ".snappy" => SnapshotBuilder.Snappy(plain),
            _ => plain,
        };
        string[] right = _folder.With("snapshot.100" + suffix, whole).Read().Lines();
        for (int bit = 0; bit < whole.Length * 8; bit += suffix.Length == 0 ? 1 : 7)
        {
            byte[] flipped = [.. whole];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            _folder.With("snapshot.100" + suffix, flipped);
            try
            {
                // A compressor's own header has bits that do not matter.
                Assert.Equal(right, _folder.Read().Lines());
                Assert.NotEqual("", suffix);
            }
            catch (StartupException e)
            {
                Assert.Contains("snapshot.100", e.Message);
            }
        }
    }

    [Fact]
    public void A_length_that_the_file_does_not_hold_takes_no_memory()
    {
        byte[] whole = Filled().Build();
        int at = whole.AsSpan().IndexOf("/a"u8) - sizeof(int);
        foreach (byte[] length in (byte[][])[[0x0F, 0xFF, 0xFF, 0xFF], [0x7F, 0xFF, 0xFF, 0xFF], [0x80, 0, 0, 0]])
        {
            length.CopyTo(whole, at);
            _folder.With("snapshot.100", whole);
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Contains("snapshot.100", _folder.Refusal());
            Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 16 << 20);
        }
    }

    [Fact]
    public void Random_bytes_are_refused_by_name_and_take_no_memory()
    {
        byte[] whole = Filled().Build();
        byte[] snappy = SnapshotBuilder.Snappy(whole);
        var random = new Random(14);
        for (int round = 0; round < 400; round++)
        {
            bool isSnappy = round % 2 == 0;
            byte[] bytes = [.. isSnappy ? snappy : whole];
            for (int change = random.Next(1, 8); change > 0; change--)
            {
                random.NextBytes(bytes.AsSpan(random.Next(bytes.Length - 8), random.Next(1, 8)));
            }

            string name = isSnappy ? "snapshot.100.snappy" : "snapshot.100";
            using var folder = new DataFolder();
            folder.With(name, bytes);
            long before = GC.GetAllocatedBytesForCurrentThread();
            try
            {
                folder.Read();
            }
            catch (StartupException e)
            {
                Assert.Contains(name, e.Message);
            }

            Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 200 << 20);
        }
    }

    [Fact]
    public void The_newest_whole_one_counts_and_an_older_one_with_all_logs_after_it()
    {
        byte[] damaged = Filled().Build();
        damaged[200] ^= 1;
        _folder.With("snapshot.100", new SnapshotBuilder().Znode("/old", 0x50)).With("snapshot.103", damaged);
        Assert.Contains("snapshot.103, which cannot be read, has changes up to zxid 0x103", _folder.Refusal());
        var log = new LogBuilder();
        for (int zxid = 0x101; zxid <= 0x103; zxid++)
        {
            Assert.Contains("would be missing", _folder.Refusal());
            log.Create(zxid, $"/new{zxid:x}");
            _folder.With("log.101", log);
        }

        Assert.Equal(["/new101 0", "/new102 0", "/new103 0", "/old 0"], _folder.Read().Lines());
        Assert.Contains("snapshot.103 is skipped", _folder.Said);
    }

    [Fact]
    public void Containers_times_to_live_and_ephemeral_znodes_are_told_apart()
    {
        _folder.With("snapshot.100", new SnapshotBuilder()
            .Znode("/box", 2, owner: long.MinValue)
            .Znode("/short", 3, owner: unchecked((long)0xFF00_0000_0000_0064))
            .Znode("/mine", 4, owner: 0x77));
        ImportedTree tree = _folder.Read();
        Assert.Equal(["/box 0", "/short 0"], tree.Lines());
        Assert.Contains("left behind 1 ephemeral znodes of 1 sessions", tree.Report("read"));
    }

    [Fact]
    public void Without_anything_to_read_it_says_so() =>
        Assert.Contains("neither a snapshot nor a transaction log", _folder.Refusal());

    private static SnapshotBuilder Filled() => new SnapshotBuilder().Acl(1, "bob:hash")
        .Znode("/a", 0x50, "one", acl: 1, version: 3, created: 1).Znode("/a/b", 0x60, "two");

    private static ulong DigestOf(SnapshotBuilder snapshot)
    {
        var read = ZooKeeperSnapshot.Read(new MemoryStream(snapshot.Build()), static _ => { });
        return ZooKeeperDigest.Of(read.Tree.Visit);
    }
}
