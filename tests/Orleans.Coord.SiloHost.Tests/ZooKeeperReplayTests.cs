namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Whether logs go on from a snapshot without a hole, and explain what it lacks.</summary>
public sealed class ZooKeeperReplayTests : IDisposable
{
    private const long Second = 0x2_0000_0000;

    private readonly DataFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(0x101, null)]
    [InlineData(0x102, "log.102 continues with zxid 0x102, but the data before it ends with 0x100")]
    [InlineData(0x2_0000_0001, null)]
    [InlineData(0x2_0000_0007, "log.200000007 continues with zxid 0x200000007")]
    public void The_log_must_go_on_where_the_snapshot_stands(long first, string? refusal)
    {
        _folder.With("snapshot.100", new SnapshotBuilder()).With(Log(first), new LogBuilder().Create(first, "/n"));
        Expect(refusal, "/n 0");
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(0x1_0000_0001, null)]
    [InlineData(0x500, "there is no snapshot")]
    [InlineData(0x5_0000_0001, "there is no snapshot")]
    public void Without_a_snapshot_the_log_must_be_a_new_ZooKeepers(long first, string? refusal)
    {
        _folder.With(Log(first), new LogBuilder().Create(first, "/n"));
        Expect(refusal, "/n 0");
    }

    [Fact]
    public void A_log_that_was_lost_in_the_middle_is_missed()
    {
        _folder.With("snapshot.100", new SnapshotBuilder())
            .With("log.101", new LogBuilder().Create(0x101, "/a").Create(0x102, "/b"))
            .With("log.103", new LogBuilder().Create(0x103, "/c"))
            .With("log.104", new LogBuilder().Create(0x104, "/d"));
        Assert.Equal(4, _folder.Read().Lines().Length);
        File.Delete(_folder.FileOf("log.103"));
        Assert.Contains("log.104 continues with zxid 0x104, but the data before it ends with 0x102", _folder.Refusal());
    }

    [Fact]
    public void Logs_of_other_epochs_before_the_snapshot_are_not_needed()
    {
        _folder.With("log.100000001", new LogBuilder().Create(0x1_0000_0001, "/old"))
            .With("snapshot.200000000", new SnapshotBuilder().Znode("/old", 0x1_0000_0001))
            .With("log.200000001", new LogBuilder().Create(Second + 1, "/new"))
            .With("log.300000001", new LogBuilder().Create(0x3_0000_0001, "/newer"));
        Assert.Equal(["/new 0", "/newer 0", "/old 0"], _folder.Read().Lines());
    }

    [Fact]
    public void An_epoch_that_only_began_needs_no_transaction()
    {
        byte[] damaged = new SnapshotBuilder().Build();
        damaged[^30] ^= 1;
        _folder.With("snapshot.100000000", new SnapshotBuilder())
            .With("log.100000001", new LogBuilder().Create(0x1_0000_0001, "/n"))
            .With("snapshot.200000000", damaged)
            .With("currentEpoch", "2"u8.ToArray())
            .With("acceptedEpoch", "3"u8.ToArray());
        // Clients may have seen the zxid with which it began.
        Assert.Equal(0x3_0000_0000, _folder.Read().Machine.LastApplied);
        Assert.Contains("the last transaction is 0x100000001;", _folder.Said);
    }

    [Theory]
    [InlineData(0x106)]
    [InlineData(Second + 1)]
    public void A_log_that_leaps_past_a_damaged_snapshot_cannot_replace_it(long next)
    {
        _folder.With("snapshot.100", new SnapshotBuilder())
            .With("snapshot.105", new SnapshotBuilder().Znode("/from-the-leader", 0x105).Build()[..^30])
            .With("log.101", new LogBuilder().Create(0x101, "/a").Create(next, "/b"));
        Assert.Contains($"leaps from zxid 0x101 to 0x{next:x}, past snapshot.105", _folder.Refusal());
    }

    [Fact]
    public void What_a_server_logged_twice_counts_once()
    {
        _folder.With("snapshot.100", new SnapshotBuilder())
            .With("log.101", new LogBuilder().Create(0x101, "/a").SetData(0x102, "/a", "x", 1))
            .With("log.102", new LogBuilder().SetData(0x102, "/a", "x", 1).SetData(0x103, "/a", "y", 2));
        Assert.Equal(["/a 2 y"], _folder.Read().Lines());
        Assert.Contains("1 transactions were repeated", _folder.Said);
    }

    [Fact]
    public void Zxids_that_a_file_leaves_out_were_never_used_and_are_told()
    {
        _folder.With("snapshot.100", new SnapshotBuilder())
            .With("log.101", new LogBuilder().Create(0x101, "/a").Create(0x105, "/b"));
        Assert.Equal(2, _folder.Read().Lines().Length);
        Assert.Contains("3 zxids are unused", _folder.Said);
    }

    [Fact]
    public void A_creation_without_its_parent_is_missing_unless_the_log_deletes_that_later()
    {
        LogBuilder log = new LogBuilder().Create(0x101, "/gone/child").SetData(0x102, "/gone", "x", 1);
        _folder.With("snapshot.100", new SnapshotBuilder()).With("log.101", log);
        Assert.Contains("the log changes 1 znodes that do not exist, first /gone with zxid 0x101", _folder.Refusal());
        _folder.With("log.101", log.Delete(0x103, "/gone/child").Delete(0x104, "/gone"));
        Assert.Empty(_folder.Read().Lines());
        Assert.Contains("3 changes were there already", _folder.Said);
    }

    [Fact]
    public void A_list_that_nothing_names_is_missing()
    {
        _folder.With("snapshot.101", new SnapshotBuilder().Znode("/secret", 0x101, acl: 7));
        Assert.Contains("lacks the access control lists of 1 znodes, for instance /secret", _folder.Refusal());
    }

    [Fact]
    public void A_snapshot_taken_while_ZooKeeper_served_is_mended_by_the_log()
    {
        // Taken from 0x100 to 0x105: /a as at the beginning, /b as at the end, /c gone already, /d born again.
        _folder.With("snapshot.100", new SnapshotBuilder()
                .Znode("/a", 0x10, "old")
                .Znode("/b", 0x102, "newest", acl: 9, version: 2)
                .Znode("/d", 0x105, "second life"))
            .With("log.ff", new LogBuilder()
                .Create(0xff, "/before")
                .Create(0x100, "/c")
                .SetData(0x101, "/a", "new", 1)
                .Add(0x102, 1, body =>
                {
                    body.WriteString("/b");
                    body.WriteString("first");
                    body.WriteRaw(Lists.Digest("bob:hash"));
                    body.WriteBool(false);
                    body.WriteInt(3);
                })
                .Delete(0x103, "/c")
                .Delete(0x104, "/d")
                .Create(0x105, "/d", "second life")
                .SetData(0x106, "/b", "newest", 2));
        Migration.Import.ImportedTree tree = _folder.Read();
        Assert.Equal(["/a 1 new", "/b 2 newest", "/d 0 second life"], tree.Lines());
        Assert.Equal(Lists.Digest("bob:hash"), tree.AclOf("/b"));
    }

    [Fact]
    public void A_zxid_may_be_named_that_clients_have_seen()
    {
        _folder.With("snapshot.100", new SnapshotBuilder());
        Assert.Equal(0x5000, _folder.Read(leastZxid: 0x5000).Machine.LastApplied);
    }

    [Fact]
    public void The_report_can_be_checked()
    {
        _folder.With("snapshot.100", new SnapshotBuilder().Acl(1, "bob:hash").Znode("/a", 0x50, "12345", acl: 1)
            .Znode("/a/mine", 0x51, owner: 7));
        Migration.Import.ImportedTree tree = _folder.Read();
        Assert.Equal(
            "checked 5 znodes at zxid 0x100: 51 bytes of paths and data, 3 access control lists; 1 MiB towards "
            + "Coord:MaxTreeBytes; left behind 1 ephemeral znodes of 1 sessions; no digest of ZooKeeper's to compare; "
            + $"digest {tree.Machine.Digest:x16}",
            tree.Report("checked"));
    }

    private static string Log(long first) => $"log.{first:x}";

    private void Expect(string? refusal, params string[] lines)
    {
        if (refusal is null)
        {
            Assert.Equal(lines, _folder.Read().Lines());
        }
        else
        {
            Assert.Contains(refusal, _folder.Refusal());
        }
    }
}
