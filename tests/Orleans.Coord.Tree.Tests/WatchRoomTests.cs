using System.Text;

namespace Orleans.Coord.Tree.Tests;

/// <summary>How sessions share the room for watches.</summary>
public sealed class WatchRoomTests
{
    private static readonly CallerIdentities _who = new("127.0.0.1");
    private readonly WatchTable _table = new();

    [Theory]
    [InlineData(100_000, long.MaxValue)]
    [InlineData(int.MaxValue, 25_000_000)]
    public void Sessions_that_take_all_they_can_leave_room_for_others(int max, long maxBytes)
    {
        _table.Limits = new WatchLimits { Max = max, MaxBytes = maxBytes };
        int[] taken = [.. Enumerable.Range(1, 1000).Select(session => Fill(session))];

        Assert.InRange(taken[0], 85_000, 87_500);
        Assert.All(taken[..30], count => Assert.True(count >= 100));
        Assert.Equal(0, taken[^1]);
        Assert.True(_table.Count <= max && _table.Bytes <= maxBytes);
    }

    [Fact]
    public void Watches_that_come_and_go_in_any_order_match_a_plain_set()
    {
        var random = new Random(1);
        var model = new HashSet<(long Session, int Path)>();
        for (int step = 0; step < 200_000; step++)
        {
            (long session, int path) = (1 + random.Next(60), random.Next(60));
            // It fills and empties in turn, so that its tables grow and shrink.
            if (random.Next(20) < (step / 20_000 % 2 == 0 ? 19 : 1))
            {
                _table.Add(session, _who, PathOf(path), WatchKinds.Data);
                model.Add((session, path));
            }
            else
            {
                Assert.Equal(model.Remove((session, path)), _table.Remove(session, PathOf(path), WatchKinds.Data));
            }

            if (step % 500 == 0)
            {
                Assert.Equal(
                    model.Where(watch => watch.Path == path).Select(watch => watch.Session).Order(),
                    _table.SessionsOf(PathOf(path)).Select(watch => watch.Key).Order());
            }
        }

        Assert.Equal(model.Count, _table.Count);
    }

    [Fact]
    public void A_session_keeps_no_room_for_watches_that_are_gone()
    {
        const int Many = 10_000;
        _table.Limits = new WatchLimits { MaxOfSession = Many };
        Fill(2);
        Fill(1);
        byte[][] paths = [.. Enumerable.Range(1, Many - 1).Select(PathOf)];
        Array.ForEach(paths, path => _table.Remove(1, path, WatchKinds.Data));

        // Only a table that has shrunk has to grow again.
        long before = GC.GetAllocatedBytesForCurrentThread();
        Array.ForEach(paths, path => _table.Add(1, _who, path, WatchKinds.Data));
        Assert.True(GC.GetAllocatedBytesForCurrentThread() - before > Many * sizeof(long));
    }

    private static byte[] PathOf(int number) => Encoding.UTF8.GetBytes($"/{number}");

    private int Fill(long session)
    {
        int count = 0;
        for (; _table.HasRoom(session, PathOf(count)); count++)
        {
            _table.Add(session, _who, PathOf(count), WatchKinds.Data);
        }

        return count;
    }
}
