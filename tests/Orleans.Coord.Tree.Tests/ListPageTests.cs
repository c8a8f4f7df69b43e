using Orleans.Coord.Jute;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Tree.Tests;

public sealed class ListPageTests
{
    private readonly Harness _grid = new();
    private readonly string[] _names = [.. Enumerable.Range(0, 300).Select(i => $"n{i}").Append("é").Append("Z")
        .Order(StringComparer.Ordinal)];

    public ListPageTests()
    {
        _grid.Create("/d");
        Array.ForEach(_names, name => _grid.Create("/d/" + name));
    }

    [Theory]
    [InlineData(1, 1000, 302)]
    [InlineData(151, 10_000, 2)]
    [InlineData(int.MaxValue, 10_000, 1)]
    [InlineData(int.MaxValue, 1000, 3)]
    public void The_pages_have_every_name_once_and_in_order(int limit, int maxReplyBytes, int pages)
    {
        List<string> all = [];
        for (bool more = true; more; pages--)
        {
            (string[] names, Stat stat, more) = Page(all.LastOrDefault(""), limit, maxReplyBytes);
            Assert.Equal(_grid.Stat("/d"), stat);
            all.AddRange(names);
        }

        Assert.Equal(_names, all);
        Assert.Equal(0, pages);
    }

    [Fact]
    public void A_page_may_begin_after_a_name_that_does_not_exist()
    {
        Assert.Equal(["n99", "é"], Page("n98x", 10).Names);
        Assert.Empty(Page("ü", 10).Names);
    }

    [Fact]
    public void A_page_shows_its_beginning_whatever_happens_between_its_slices()
    {
        int slices = 0;
        (string[] names, _, bool more) = Page("", 200, between: () =>
        {
            // The new znode takes the slot of the deleted one.
            _grid.Delete("/d/" + _names[slices * 7 % _names.Length]);
            _grid.Create($"/d/A{slices++}");
        });
        Assert.InRange(slices, 300, 2000);
        Assert.Equal(_names[..200], names);
        Assert.True(more);
    }

    [Fact]
    public void What_cannot_be_listed_is_refused()
    {
        _grid.Create("/closed", acl: new Acl(Permissions.Write, "world", "anyone"));
        Assert.Equal(NoAuth, _grid.Read(OpCode.ListPage, Request("/closed", "", 1)));
        Assert.Equal(NoNode, _grid.Read(OpCode.ListPage, Request("/none", "", 1)));
        Assert.Equal(BadArguments, _grid.Read(OpCode.ListPage, Request("/d", "", 0)));
        Assert.Equal(BadArguments, _grid.Read(OpCode.ListPage, Request("/d", new string('x', 20_000), 1)));
        Assert.Equal(MarshallingError, _grid.Read(OpCode.ListPage, Body.Path("/d")));
        Assert.Equal(0, _grid.Reply.Length);
    }

    private static byte[] Request(string path, string after, int limit) =>
        Body.Of(w => ListPageRequest.Write(w, path, after, limit));

    private (string[] Names, Stat Stat, bool More) Page(
        string after, int limit, int maxReplyBytes = 10_000, Action? between = null)
    {
        var read = new LongRead(OpCode.ListPage, Request("/d", after, limit), 0, _grid.Who, new(), maxReplyBytes);
        while (!read.Run(_grid.Machine, allowance: between is null ? long.MaxValue : 1))
        {
            between!();
        }

        Assert.Equal(Ok, read.Code);
        Assert.InRange(read.Reply.Length, 0, maxReplyBytes);
        var reader = new JuteReader(read.Reply.Written);
        return (reader.ReadTexts(), reader.ReadStat(), reader.ReadBool());
    }
}
