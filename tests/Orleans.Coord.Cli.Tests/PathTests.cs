namespace Orleans.Coord.Cli.Tests;

/// <summary>Paths, kinds and trees.</summary>
public sealed class PathTests
{
    [Theory]
    [InlineData("/", "/a/b", "/a/b")]
    [InlineData("/x", "b", "/x/b")]
    [InlineData("/x/y", "../z", "/x/z")]
    [InlineData("/x", "/a//b/", "/a/b")]
    [InlineData("/", "..", "/")]
    [InlineData("/x", ".", "/x")]
    public void Paths_are_resolved_from_the_folder(string folder, string path, string resolved) =>
        Assert.Equal(resolved, Znodes.Resolve(folder, path));

    [Theory]
    [InlineData("/a/b", "/a", true)]
    [InlineData("/ab", "/a", false)]
    [InlineData("/a", "/a", true)]
    [InlineData("/a", "/", true)]
    public void Within(string path, string root, bool within) => Assert.Equal(within, Znodes.IsWithin(path, root));

    [Theory]
    [InlineData("/a/b", "/a", "/b")]
    [InlineData("/a", "/a", "")]
    [InlineData("/a", "/", "/a")]
    [InlineData("/", "/", "")]
    public void Below_and_under_are_opposites(string path, string root, string below)
    {
        Assert.Equal(below, Znodes.Below(path, root));
        Assert.Equal(path, Znodes.Under(root, below));
    }

    [Fact]
    public void Parents_come_before_children_and_subtrees_stay_together()
    {
        string[] paths = ["/a-b", "/a/x", "/", "/a", "/a/x/y", "/b"];
        Array.Sort(paths, Znodes.Compare);
        Assert.Equal(["/", "/a", "/a/x", "/a/x/y", "/a-b", "/b"], paths);
    }

    [Theory]
    [InlineData(0L, "persistent")]
    [InlineData(0x100012345L, "ephemeral")]
    [InlineData(long.MinValue, "container")]
    [InlineData(unchecked((long)0xff00000000002710), "ttl")]
    [InlineData(unchecked((long)0xff0012a3b4c50001), "ephemeral")]
    public void The_owner_tells_the_kind(long owner, string kind)
    {
        Assert.Equal(kind, Znodes.Kind(Make("/a", owner).Stat));
        Assert.Equal(kind == "ephemeral", Znodes.IsEphemeral(Make("/a", owner).Stat));
        Assert.Equal(
            kind == "ttl" ? TimeSpan.FromSeconds(10) : null, Znodes.TimeToLive(Make("/a", owner).Stat));
    }

    [Fact]
    public void A_tree_is_drawn_with_branches()
    {
        TreeNode[] nodes = [Make("/a"), Make("/a/b"), Make("/a/b/c"), Make("/a/d")];

        string drawn = string.Join(
            '\n', TreeLines.Draw(nodes).Select(line => line.Branch + Znodes.Name(line.Node.Path)));

        Assert.Equal("a\n├── b\n│   └── c\n└── d", drawn);
    }

    [Fact]
    public void A_dump_line_brings_everything_back()
    {
        DumpedZnode[] znodes =
        [
            new("", "persistent", "text \"quoted\""u8.ToArray(), null, null),
            new("/bin", "container", new byte[] { 0, 255 }, [new(Permissions.Read, "digest", "ann:hash=")], null),
            new("/ttl", "ttl", Array.Empty<byte>(), null, TimeSpan.FromSeconds(7)),
        ];

        Assert.All(znodes, znode =>
        {
            DumpedZnode read = DumpedZnode.Parse(znode.ToLine());
            Assert.Equal(znode.Below, read.Below);
            Assert.Equal(znode.Mode, read.Mode);
            Assert.Equal(znode.Data.ToArray(), read.Data.ToArray());
            Assert.Equal(znode.Acl, read.Acl);
            Assert.Equal(znode.TimeToLive, read.TimeToLive);
        });
    }

    [Fact]
    public void Differences_are_what_is_new_gone_or_other()
    {
        DumpedZnode[] left = [Dumped("", "x"), Dumped("/a", "1"), Dumped("/b", "1")];
        DumpedZnode[] right = [Dumped("", "x"), Dumped("/b", "2"), Dumped("/c", "1")];

        Assert.Equal(
            [("/a", "removed"), ("/b", "changed"), ("/c", "added")],
            TreeDifference.Between(left, right, withAcl: false).Select(d => (d.Below, d.Word)));
    }

    [Fact]
    public void A_watch_tells_what_changed_also_while_it_was_cut_off()
    {
        var known = new KnownTree();
        known.Replace([Make("/a", data: "1"), Make("/b", data: "1")]);

        Assert.Contains("1 -> 2", known.Learn("/a", new("2"u8.ToArray(), default)), StringComparison.Ordinal);
        Assert.Equal(
            [(WatchEventKind.Deleted, "/b"), (WatchEventKind.Created, "/c")],
            known.Replace([Make("/a", data: "2"), Make("/c", data: "1")]).Select(change => (change.Kind, change.Path)));
        Assert.Equal("was 1", known.Forget("/c"));
    }

    private static DumpedZnode Dumped(string below, string data) =>
        new(below, "persistent", System.Text.Encoding.UTF8.GetBytes(data), null, null);

    private static TreeNode Make(string path, long owner = 0, string data = "") => new(
        path, new(0, 0, 0, 0, 0, 0, 0, owner, data.Length, 0, 0), System.Text.Encoding.UTF8.GetBytes(data));
}
