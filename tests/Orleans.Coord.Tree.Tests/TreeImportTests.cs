namespace Orleans.Coord.Tree.Tests;

public sealed class TreeImportTests
{
    private readonly TreeImport _import = new();

    [Fact]
    public void A_znode_keeps_the_stat_it_had_and_its_parent_its_own()
    {
        Assert.True(Put("/a", version: 7, created: 5, czxid: 100, mzxid: 200, pzxid: 300));
        Assert.True(Put("/a/b", version: 1, czxid: 301, mzxid: 302, pzxid: 301));
        var grid = new Harness(_import.Finish(0));
        Stat stat = grid.Stat("/a");
        Assert.Equal((100, 200, 300), (stat.Czxid, stat.Mzxid, stat.Pzxid));
        Assert.Equal((7, (5 * 2) - 1, 3), (stat.Version, stat.Cversion, stat.Aversion));
        Assert.Equal((1000, 2000), (stat.Ctime, stat.Mtime));
        Assert.Equal("data of /a/b", grid.Data("/a/b"));
        grid.Create("/a/s-", flags: 2);
        Assert.Equal("/a/s-0000000005", grid.CreatedPath());
    }

    [Theory]
    [InlineData(0, 302)]
    [InlineData(1_000_000, 1_000_000)]
    public void What_is_written_next_has_a_higher_zxid_than_all_that_were_seen(long least, long stands)
    {
        Put("/a", mzxid: 302);
        CoordStateMachine machine = _import.Finish(least);
        Assert.Equal(stands, machine.LastApplied);
        var grid = new Harness(machine);
        grid.Create("/new");
        Assert.Equal(stands + 1, grid.Stat("/new").Czxid);
    }

    [Fact]
    public void An_imported_tree_has_the_limits_of_the_newest_level_before_any_member_has_agreed() =>
        Assert.Equal(FeatureLevels.Latest, _import.Finish(0).FeatureLevel);

    [Theory]
    [InlineData(CoordLimits.MaxImportedZnodeBytes - 1, 1L << 61, null)]
    [InlineData(CoordLimits.MaxImportedZnodeBytes, 1, "The znode /a takes 62914561 bytes")]
    [InlineData(0, 0x7000_0000_0000_0000, "The zxid 0x7000000000000000 leaves no room")]
    public void A_tree_that_would_stop_its_group_later_is_refused(int bytes, long zxid, string? reason)
    {
        Assert.True(_import.Put("/a"u8, new ImportedZnode { Data = new byte[bytes] }));
        Assert.Equal(reason, ForeignTree.FaultOf(_import.Finish(zxid))?[..(reason?.Length ?? 0)]);
    }

    [Fact]
    public void The_state_survives_a_snapshot_and_goes_on_like_any_other()
    {
        Put("/a");
        Put("/a/box", container: true);
        Put("/a/short", ttl: 50);
        CoordStateMachine machine = _import.Finish(0);
        CoordStateMachine restored = CoordStateMachine.Restore(Harness.Finish(machine.BeginSnapshot()));
        Assert.Equal(machine.Digest, restored.Digest);
        Assert.Equal(TreeDump.Of(machine), TreeDump.Of(restored));
        var reapable = new List<byte[]>();
        restored.CollectReapable(2051, 10, reapable);
        Assert.Equal(["/a/short"], reapable.Select(path => Harness.Text(path)));
    }

    [Fact]
    public void Quotas_are_counted_anew()
    {
        Put("/zookeeper/quota/a");
        Put("/zookeeper/quota/a/zookeeper_limits");
        Put("/zookeeper/quota/a/zookeeper_stats");
        Put("/a");
        Put("/a/b");
        var grid = new Harness(_import.Finish(0));
        Assert.Equal("count=2,bytes=22", grid.Data("/zookeeper/quota/a/zookeeper_stats"));
    }

    [Fact]
    public void A_znode_that_vanished_goes_without_a_trace()
    {
        Put("/a", created: 2, pzxid: 40);
        Put("/a/b");
        _import.Remove("/a/b"u8);
        Stat stat = new Harness(_import.Finish(0)).Stat("/a");
        Assert.Equal((4, 40, 0), (stat.Cversion, stat.Pzxid, stat.NumChildren));
    }

    [Theory]
    [InlineData(-5, -4)]
    [InlineData(-2, 0)]
    [InlineData(-1, 0)]
    [InlineData(int.MaxValue, int.MinValue)]
    public void Versions_are_what_they_were_whatever_that_is(int version, int next)
    {
        Put("/a", version: version);
        CoordStateMachine machine = _import.Finish(0);
        var grid = new Harness(CoordStateMachine.Restore(Harness.Finish(machine.BeginSnapshot())));
        Assert.Equal(version, grid.Stat("/a").Version);
        Assert.Equal(CoordErrorCode.BadVersion, grid.SetData("/a", "x", version == 0 ? 1 : 0));
        Assert.Equal(CoordErrorCode.Ok, grid.SetData("/a", "x", version));
        Assert.Equal(next, grid.Stat("/a").Version);
    }

    [Fact]
    public void Ephemeral_znodes_stay_until_the_end_and_then_go_without_a_trace()
    {
        Put("/a", created: 3, pzxid: 40);
        Put("/a/b", session: 7);
        Put("/a/c", session: 8);
        Assert.Equal((2, 2), (_import.EphemeralCount, _import.OwnerCount));
        CoordStateMachine machine = _import.Finish(0);
        Assert.Equal((0, 5), (machine.EphemeralCount, machine.ZnodeCount));
        Stat stat = new Harness(machine).Stat("/a");
        Assert.Equal((6, 40, 0), (stat.Cversion, stat.Pzxid, stat.NumChildren));
    }

    [Fact]
    public void Another_znode_of_the_same_path_takes_the_place_of_the_first_with_all_below_it()
    {
        Put("/a", czxid: 5, mzxid: 5);
        Put("/a/b", czxid: 6, mzxid: 6);
        Assert.True(Put("/a", czxid: 9, mzxid: 9, container: true));
        Assert.False(_import.Contains("/a/b"u8));
    }

    [Fact]
    public void Without_a_znodes_list_there_is_no_state()
    {
        _import.Put("/a"u8, new ImportedZnode { IsAclMissing = true });
        Assert.Equal(["/a"], _import.WithoutAcl.Select(path => Harness.Text(path)));
        Assert.Throws<InvalidOperationException>(() => _import.Finish(0));
        _import.Remove("/a"u8);
        _import.Finish(0);
    }

    [Theory]
    [InlineData(0x77, 0x77, false, 0)]
    [InlineData(long.MinValue, 0, true, 0)]
    [InlineData(unchecked((long)0xFF00_0000_0000_2710), 0, false, 10_000)]
    [InlineData(unchecked((long)0xFF18_BCFE_5680_0001), unchecked((long)0xFF18_BCFE_5680_0001), false, 0)]
    public void An_owner_is_a_session_a_container_or_a_time_to_live(long field, long session, bool container, long ttl)
    {
        Assert.Equal(new ZooKeeperOwner(session, container, ttl), ZooKeeperOwner.Of(field));
        Assert.Equal(field, ZooKeeperOwner.Of(field).Encoded);
    }

    [Fact]
    public void What_has_no_parent_no_valid_path_or_no_proper_list_is_refused()
    {
        Assert.False(Put("/x/y"));
        Assert.False(Put("x"));
        Assert.False(_import.Put("/a"u8, new ImportedZnode { Acl = [0, 0, 0, 9] }));
        Assert.Equal(4, _import.Count);
    }

    private bool Put(
        string path, int version = 0, int created = 0, long czxid = 1, long mzxid = 1, long pzxid = 1,
        bool container = false, long ttl = 0, long session = 0) => _import.Put(Harness.Bytes(path), new ImportedZnode
        {
            Data = Harness.Bytes("data of " + path),
            Stat = new Stat(czxid, mzxid, 1000, 2000, version, 0, 3, 0, 0, 0, pzxid),
            CreatedChildren = created,
            Owner = new ZooKeeperOwner(session, container, ttl),
        });
}
