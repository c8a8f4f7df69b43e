using System.Text;

namespace Orleans.Coord.Tree.Tests;

/// <summary>
/// Who watches recursively above a znode. A folder that one entry changes many times is looked up once, however deep it
/// is: otherwise one client could keep a replica busy for seconds.
/// </summary>
public sealed class WatchersAboveTests
{
    private readonly List<string> _asked = [];
    private readonly Dictionary<string, Watcher> _watchers = [];
    private readonly WatchersAbove _above;

    public WatchersAboveTests() => _above = new WatchersAbove((folder, _, found) =>
    {
        string path = Encoding.UTF8.GetString(folder);
        _asked.Add(path);
        if (_watchers.TryGetValue(path, out Watcher? watcher))
        {
            found.Add(watcher);
        }
    });

    [Fact]
    public void Neighbours_share_what_was_found()
    {
        Watch("/a", 1);
        Watch("/a/b/c", 2);
        Assert.Equal([1L, 2], Of("/a/b/c/1"));
        Assert.Equal(["/", "/a", "/a/b", "/a/b/c"], _asked);
        Assert.Equal([1L, 2], Of("/a/b/c/2"));
        Assert.Equal([1L], Of("/a/b/c"));
        Assert.Equal(4, _asked.Count);
    }

    [Fact]
    public void Only_folders_that_differ_are_looked_up()
    {
        Watch("/a", 1);
        Watch("/a/bc", 2);
        Watch("/a/bcd", 3);
        Assert.Equal([1L, 2], Of("/a/bc/x"));
        Assert.Equal([1L, 3], Of("/a/bcd/x"));
        Assert.Equal([1L], Of("/a/b/x"));
        Assert.Equal([1L, 2], Of("/a/bc/x"));
        Assert.Equal(["/", "/a", "/a/bc", "/a/bcd", "/a/b", "/a/bc"], _asked);
        Assert.Empty(Of("/z"));
    }

    [Fact]
    public void A_session_that_watches_several_of_them_is_there_once()
    {
        Watch("/", 1);
        _watchers["/a"] = _watchers["/a/b"] = _watchers["/"];
        Assert.Equal([1L], Of("/a/b/c"));
        Assert.Equal([1L], Of("/x/y"));
        _above.Clear();
        Assert.Equal([1L], Of("/a/b/c"));
    }

    private void Watch(string path, long session) =>
        _watchers[path] = new Watcher(session, origin: "here") { Who = new CallerIdentities("127.0.0.1") };

    private IEnumerable<long> Of(string path) =>
        _above.Of(Encoding.UTF8.GetBytes(path)).Select(watcher => watcher.SessionId);
}
