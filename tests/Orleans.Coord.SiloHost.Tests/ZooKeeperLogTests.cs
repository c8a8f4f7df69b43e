using Orleans.Coord.Migration.Import;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Transaction logs: all transactions, all ends that a crash leaves, and refusals of all else.</summary>
public sealed class ZooKeeperLogTests : IDisposable
{
    private const int HeaderBytes = 16;

    private readonly DataFolder _folder = new();

    public ZooKeeperLogTests() => _folder.With("snapshot.100", new SnapshotBuilder().Znode("/a", 0x50, "a"));

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void All_kinds_of_transactions_are_applied()
    {
        LogBuilder log = new LogBuilder()
            .Add(0x101, -10, body => body.WriteInt(30_000)) // a session begins
            .Create(0x102, "/a/b")
            .Add(0x103, 15, LogBuilder.Creation("/mine", isEphemeral: true)) // create2
            .Add(0x104, 19, body => Created(body, "/box"))
            .Add(0x105, 21, body =>
            {
                Created(body, "/short");
                body.WriteLong(5000);
            })
            .SetData(0x106, "/a", "new", -7)
            .Add(0x107, 7, body =>
            {
                body.WriteString("/a/b");
                body.WriteRaw(Lists.Digest("bob:hash"));
                body.WriteInt(1);
            })
            .Add(0x108, -1, body => body.WriteInt(-101)) // refused
            .Add(0x109, 16, body =>
            {
                body.WriteString("/zookeeper/config");
                body.WriteString("server.1=...");
                body.WriteInt(-1);
            })
            .Add(0x10a, 14, body => Multi(
                body,
                (1, LogBuilder.Creation("/m", "1")),
                (5, [.. LogBuilder.Path("/m"), 0, 0, 0, 1, (byte)'2', 0, 0, 0, 1]),
                (13, [.. LogBuilder.Path("/m"), 0, 0, 0, 1]),
                (2, LogBuilder.Path("/short"))))
            .Add(0x10b, 14, body => Multi(body, (-1, [0, 0, 0, 0]), (-1, [0, 0, 0, 1])))
            .Add(0x10c, 20, LogBuilder.Path("/box")) // a container that is empty goes
            .Add(0x10d, -11, body =>
            {
                body.WriteInt(1);
                body.WriteString("/mine");
            });
        ImportedTree tree = _folder.With("log.101", log).Read();
        Assert.Equal(["/a -7 new", "/a/b 0", "/m 1 2"], tree.Lines());
        Assert.Equal(Lists.Digest("bob:hash"), tree.AclOf("/a/b"));
        Assert.Equal(0x10d, tree.Machine.LastApplied);
        Assert.Contains("2 of sessions, 2 refused by ZooKeeper, 1 of its own members", _folder.Said);
    }

    [Fact]
    public void Ends_of_sessions_and_creations_of_old_versions_are_read()
    {
        byte[] old = LogBuilder.Creation("/mine", isEphemeral: true)[..^sizeof(int)];
        _folder.With("log.101", new LogBuilder().Add(0x101, 1, old).Add(0x102, -11, []));
        Assert.Equal(["/a 0 a"], _folder.Read().Lines());
    }

    [Fact]
    public void An_end_of_a_session_with_a_digest_only_names_no_znodes()
    {
        LogBuilder log = new LogBuilder().Create(0x101, "/mine", isEphemeral: true).Add(0x102, -11, body =>
        {
            body.WriteInt(2);
            body.WriteLong(5);
        });
        _folder.With("log.101", log);
        Assert.Contains("the last transaction says 5", _folder.Refusal());
        Assert.Equal(["/a 0 a"], _folder.Read(ignoresDigest: true).Lines());
    }

    [Theory]
    [InlineData(22)]
    [InlineData(105)]
    [InlineData(-2)]
    public void An_unknown_kind_is_refused_by_name(int type)
    {
        _folder.With("log.101", new LogBuilder().Add(0x101, type, []));
        string refusal = _folder.Refusal();
        Assert.Contains($"zxid 0x101 is of the type {type}", refusal);
        Assert.Contains("log.101 cannot be read", refusal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100_000)]
    public void A_record_that_was_not_finished_ends_the_log(int padding)
    {
        byte[] first = new LogBuilder().Create(0x101, "/first").Build();
        byte[] whole = new LogBuilder().Create(0x101, "/first").Create(0x102, "/second").Build();
        for (int length = first.Length; length < whole.Length; length++)
        {
            _folder.With("log.101", [.. whole[..length], .. new byte[padding]]);
            Assert.Equal(["/a 0 a", "/first 0"], _folder.Read().Lines());
        }

        _folder.With("log.101", [.. whole, .. new byte[padding]]);
        Assert.Equal(3, _folder.Read().Lines().Length);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2000)]
    public void With_any_bit_flipped_it_is_refused(int padding)
    {
        byte[] whole = [
            .. new LogBuilder().Create(0x101, "/a/b").Create(0x102, "/second", "data").Create(0x103, "/third").Build(),
            .. new byte[padding],
        ];
        for (int bit = 0; bit < (whole.Length - padding) * 8; bit++)
        {
            // Nobody needs the database's id.
            if (bit / 8 is >= HeaderBytes / 2 and < HeaderBytes)
            {
                continue;
            }

            byte[] flipped = [.. whole];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            _folder.With("log.101", flipped);
            Assert.Contains("log.101", _folder.Refusal());
        }
    }

    [Fact]
    public void Random_bytes_are_refused_or_end_it_and_take_no_memory()
    {
        byte[] whole = new LogBuilder().Create(0x101, "/first").Create(0x102, "/second", "data").Build();
        var random = new Random(14);
        for (int round = 0; round < 500; round++)
        {
            byte[] bytes = [.. whole];
            for (int change = random.Next(1, 8); change > 0; change--)
            {
                random.NextBytes(bytes.AsSpan(random.Next(bytes.Length - 8), random.Next(1, 8)));
            }

            _folder.With("log.101", bytes);
            long before = GC.GetAllocatedBytesForCurrentThread();
            try
            {
                _folder.Read();
            }
            catch (StartupException e)
            {
                Assert.Contains("log.101", e.Message);
            }

            Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 64 << 20);
        }
    }

    [Fact]
    public void Whole_records_after_zeros_are_no_end()
    {
        byte[] second = new LogBuilder().Create(0x102, "/second").Build()[HeaderBytes..];
        _folder.With("log.101", [.. new LogBuilder().Create(0x101, "/first").Build(), .. new byte[5000], .. second]);
        Assert.Contains("others follow it", _folder.Refusal());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void A_file_that_was_just_begun_is_empty(int bytes)
    {
        _folder.With("log.101", new LogBuilder().Build()[..bytes]);
        Assert.Equal(["/a 0 a"], _folder.Read().Lines());
    }

    private static void Created(Jute.JuteWriter body, string path)
    {
        body.WriteString(path);
        body.WriteString("");
        body.WriteRaw(Lists.Open);
        body.WriteInt(1);
    }

    private static void Multi(Jute.JuteWriter body, params (int Type, byte[] Record)[] parts)
    {
        body.WriteInt(parts.Length);
        foreach ((int type, byte[] record) in parts)
        {
            body.WriteInt(type);
            body.WriteBuffer(record);
        }
    }
}
