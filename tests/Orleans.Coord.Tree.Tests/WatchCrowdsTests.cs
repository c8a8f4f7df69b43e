using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

public sealed class WatchCrowdsTests
{
    private readonly CoordStateMachine _machine = new();
    private readonly WatchTable _table = new();

    [Theory]
    [InlineData("/a", WatchKinds.Data, OpCode.SetData, "/a", 32)]
    [InlineData("/a", WatchKinds.Data, OpCode.Check, "/a", 0)]
    [InlineData("/a", WatchKinds.Child, OpCode.Delete, "/a/b", 32)]
    [InlineData("/", WatchKinds.Child, OpCode.Create, "/a", 32)]
    [InlineData("/a", WatchKinds.Persistent, OpCode.SetData, "/a/b", 0)]
    [InlineData("/a", WatchKinds.PersistentRecursive, OpCode.SetData, "/a", 40)]
    [InlineData("/a", WatchKinds.PersistentRecursive, OpCode.Delete, "/a/b/c", 40)]
    [InlineData("/a", WatchKinds.PersistentRecursive, OpCode.SetData, "/ab", 0)]
    [InlineData("/", WatchKinds.PersistentRecursive, OpCode.SetData, "/", 40)]
    [InlineData("/", WatchKinds.PersistentRecursive, OpCode.Create, "/a", 40)]
    public void Another_member_knows_the_events_of_a_write(
        string watched, WatchKinds kinds, OpCode op, string path, int events)
    {
        Watch(watched, kinds, sessions: 40);
        Assert.Equal(events, Read(Written()).EventsOf(_machine, op, Body.Path(path), int.MaxValue));
    }

    [Theory]
    [InlineData(8, 1, WatchKinds.PersistentRecursive, 0)]
    [InlineData(9, 1, WatchKinds.PersistentRecursive, 3)]
    [InlineData(9, 1, WatchKinds.Persistent, 0)]
    [InlineData(1, 5_000, WatchKinds.Data, 61)]
    public void A_few_watchers_count_in_a_deep_folder_or_at_a_long_path(
        int names, int nameBytes, WatchKinds kinds, int events)
    {
        string path = string.Concat(Enumerable.Repeat("/" + new string('a', nameBytes), names));
        Watch(path, kinds, sessions: 3);
        Assert.Equal(events, Read(Written()).EventsOf(_machine, OpCode.SetData, Body.Path(path), int.MaxValue));
        Array.ForEach([.. _table.SessionIds], _table.Forget);
        _table.RemoveSome(int.MaxValue);
        Assert.Equal(0, _table.Crowds.Count);
    }

    [Fact]
    public void A_few_watchers_of_a_long_path_count_at_their_own_member_too()
    {
        string path = "/" + new string('a', 5_000);
        Watch(path, WatchKinds.Persistent, sessions: 3);
        Assert.Equal(3, _table.WatchersOf(Encoding.UTF8.GetBytes(path)));
    }

    [Fact]
    public void The_parts_of_a_multi_add_up_and_the_largest_crowd_of_any_member_counts()
    {
        Watch("/a", WatchKinds.Data, sessions: 16);
        byte[] small = Written();
        Watch("/a", WatchKinds.Data, sessions: 48);
        WatchCrowds crowds = Read(small, Written(), small);
        byte[] multi = Body.Multi([.. Enumerable.Repeat((OpCode.SetData, Body.SetData("/a", null, -1)), 10)]);
        Assert.Equal(480, crowds.EventsOf(_machine, OpCode.Multi, multi, int.MaxValue));
        Assert.Equal(100, crowds.EventsOf(_machine, OpCode.Multi, multi, most: 100));
    }

    [Theory]
    [InlineData(10_000, 30, 0)]
    [InlineData(40_000, 2, 100)]
    [InlineData(1, 600_000, 100)]
    public void A_write_that_takes_too_long_to_estimate_counts_as_the_most(int parts, int pathBytes, int events)
    {
        Watch("/a", WatchKinds.PersistentRecursive, sessions: 16);
        byte[] part = Body.SetData("/".PadRight(pathBytes, 'b'), null, -1);
        byte[] multi = Body.Multi([.. Enumerable.Repeat((OpCode.SetData, part), parts)]);
        Assert.Equal(events, _table.Crowds.EventsOf(_machine, OpCode.Multi, multi, most: 100));
    }

    [Fact]
    public void A_removal_counts_for_its_whole_subtree()
    {
        Watch("/", WatchKinds.PersistentRecursive, sessions: 16);
        byte[] threeZnodes = Body.PathInt("/zookeeper", 100);
        Assert.Equal(48, _table.Crowds.EventsOf(_machine, OpCode.RemoveRecursive, threeZnodes, int.MaxValue));
    }

    [Theory]
    [InlineData("/q", WatchKinds.Persistent)]
    [InlineData("/q", WatchKinds.PersistentRecursive)]
    [InlineData("/1/2/3/4/5/6/7/8/9", WatchKinds.Data)]
    public void Removals_and_sequential_creates_count_crowds_at_paths_that_they_do_not_name(
        string folder, WatchKinds kinds)
    {
        Watch($"{folder}/in/n0000000001", kinds, sessions: 48);
        Watch($"{folder}/in/n0000000002", kinds, sessions: 32);
        Check(OpCode.RemoveRecursive, Body.PathInt(folder, 1), 48);
        Check(OpCode.RemoveRecursive, Body.PathInt("/other", 1), 0);
        Check(OpCode.Create, Body.Create($"{folder}/in/n", null, 2), 48);
        Check(OpCode.Create, Body.Create($"{folder}/in/n", null, 0), 0);
        Check(OpCode.Create, Body.Create($"{folder}/in/m", null, 2), 0);

        Array.ForEach([.. _table.SessionIds], _table.Forget);
        Assert.Equal(0, _table.Crowds.Count);

        void Check(OpCode op, byte[] body, int expected)
        {
            Assert.Equal(expected, Read(Written()).EventsOf(_machine, op, body, int.MaxValue));
            Assert.Equal(1 + (expected / 16), WriteShape.Weigh(_machine.Tree, _table, op, body, identityBytes: 0));
        }
    }

    [Fact]
    public void Small_crowds_in_nested_folders_add_up_for_a_removal_and_those_side_by_side_do_not()
    {
        foreach (string folder in (string[])["/r/a", "/r/a/b", "/r/a/b/c", "/r/x", "/r/y", "/r/z"])
        {
            Watch(folder, WatchKinds.PersistentRecursive, sessions: 15);
        }

        Assert.Equal(36, _table.Crowds.EventsOf(_machine, OpCode.RemoveRecursive, Body.PathInt("/r", 1), 100));
    }

    [Fact]
    public void One_watcher_does_not_keep_the_estimate_of_a_crowd_that_has_left()
    {
        Watch("/r/2/3/4/5/6/7/8/9", WatchKinds.PersistentRecursive, sessions: 60);
        Array.ForEach([.. _table.SessionIds.Skip(1)], _table.Forget);
        Assert.Equal(1, _table.Crowds.EventsOf(_machine, OpCode.RemoveRecursive, Body.PathInt("/r", 1), 100));
    }

    [Fact]
    public void One_session_with_many_watches_below_the_deepest_folder_is_no_crowd()
    {
        string folder = string.Concat(Enumerable.Repeat("/n", CoordLimits.MaxPathNames + 1));
        for (int i = 0; i < 100; i++)
        {
            Watch($"{folder}/{i}", WatchKinds.PersistentRecursive, sessions: 1);
        }

        Assert.Equal(1, _table.Crowds.EventsOf(_machine, OpCode.RemoveRecursive, Body.PathInt("/n", 1), 100));
    }

    [Fact]
    public void A_watch_on_the_empty_path_does_not_hide_the_watchers_of_the_root()
    {
        Watch("", WatchKinds.PersistentRecursive, sessions: 1);
        Watch("/", WatchKinds.PersistentRecursive, sessions: 100);
        Assert.Equal(100, _table.WatchersOf("/a/b"u8));
    }

    [Fact]
    public void A_damaged_write_gets_an_estimate_too()
    {
        Watch("/", WatchKinds.PersistentRecursive, sessions: 16);
        byte[] multi = Body.Multi(
            (OpCode.Create, Body.Create("/a/b", null, 0)), (OpCode.Delete, Body.PathInt("a//", -1)));
        var random = new Random(1);
        for (int i = 0; i < 20_000; i++)
        {
            byte[] body = multi[..(1 + random.Next(multi.Length))];
            body[random.Next(body.Length)] = (byte)random.Next();
            foreach (OpCode op in new[] { OpCode.Multi, OpCode.Numbered, OpCode.RemoveRecursive })
            {
                Assert.InRange(_table.Crowds.EventsOf(_machine, op, body, most: 100), 0, 100);
            }
        }
    }

    [Fact]
    public void Too_many_small_crowds_do_not_hide_a_large_one()
    {
        for (int i = 0; i < WatchCrowds.MostWritten + 10; i++)
        {
            Watch($"/{i}", WatchKinds.Data, sessions: 16);
        }

        Watch("/large", WatchKinds.Data, sessions: 32);
        Assert.True(WatchCrowds.IsValidLength(Written().Length));
        Assert.Equal(32, Read(Written()).EventsOf(_machine, OpCode.SetData, Body.Path("/large"), int.MaxValue));
    }

    [Fact]
    public void The_crowds_follow_all_changes_of_the_watches()
    {
        const int Sessions = 64;
        var random = new Random(1);
        for (int i = 0; i < 20_000; i++)
        {
            (int session, var kinds) = (random.Next(Sessions), (WatchKinds)random.Next(1, 16));
            if (random.Next(2) == 0)
            {
                _table.Add(session, new CallerIdentities(""), "/a"u8, kinds);
            }
            else
            {
                _table.Remove(session, "/a"u8, kinds);
            }

            int expected = _table.SessionsOf([.. "/a"u8])
                .CountBy(static watch => watch.Value.HasFlag(WatchKinds.PersistentRecursive))
                .Sum(static crowd => crowd.Value - (crowd.Value % (crowd.Key ? 4 : 16)));
            Assert.Equal(expected, _table.Crowds.EventsOf(_machine, OpCode.SetData, Body.Path("/a"), int.MaxValue));
        }

        for (int session = 0; session < Sessions; session++)
        {
            _table.Forget(session);
        }

        Assert.Equal(0, _table.Crowds.Count);
    }

    private static WatchCrowds Read(params byte[][] members)
    {
        var crowds = new WatchCrowds();
        crowds.ReadFrom(members);
        return crowds;
    }

    private byte[] Written() => Body.Of(_table.Crowds.WriteTo);

    private void Watch(string path, WatchKinds kinds, int sessions)
    {
        for (int session = 0; session < sessions; session++)
        {
            _table.Add(session, new CallerIdentities(""), Encoding.UTF8.GetBytes(path), kinds);
        }
    }
}
