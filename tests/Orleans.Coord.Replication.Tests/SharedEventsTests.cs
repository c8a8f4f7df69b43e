using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Large writes below a folder that several sessions watch.</summary>
public sealed class SharedEventsTests
{
    private const int Watchers = 6;
    private const int Seeds = 100;
    private const int Persistent = 0;
    private const int Recursive = 1;

    private static readonly string[] _folders = ["/a", "/a/b", "/a/c", "/d"];

    [Theory]
    [InlineData(70, 10_000, false)]
    [InlineData(700, 1_000, false)]
    [InlineData(200, 10_000, true)]
    public void Many_watchers_hear_all_of_a_large_multi_within_a_limit(int sessions, int creates, bool isTooMuch)
    {
        var silo = new TestSilo();
        TestClient[] watchers = [.. Enumerable.Range(0, sessions).Select(_ => Watch(silo.Join(), "/", Recursive))];
        string[] paths = [.. Enumerable.Range(100_000, creates).Select(number => $"/config-item{number}")];
        Multi(silo.Join(), paths.Select(path => Create(path, isSecret: false)));

        Assert.All(watchers, watcher => Assert.Equal(isTooMuch, watcher.Closed is not null));
        Assert.InRange(watchers.Sum(watcher => watcher.Output.Length), 30_000_000, 40_000_000);
        string[] heard = [.. EventsOf(watchers[^1]).Select(e => e.Path)];
        Assert.Equal(isTooMuch ? paths[..heard.Length] : paths, heard);
    }

    [Theory]
    [InlineData(70, 10_000, true)]
    [InlineData(700, 1_000, true)]
    [InlineData(2_000, 10_000, false)]
    public void Watchers_of_parents_stay_connected_however_many_children_change(int sessions, int creates, bool hearAll)
    {
        var silo = new TestSilo();
        TestClient writer = silo.Join();
        Multi(writer, _folders.Select(folder => Create(folder, isSecret: false)));
        TestClient whole = Watch(silo.Join(), "/", Recursive);
        TestClient[] watchers = [.. Enumerable.Range(0, sessions)
            .Select(_ => Watch(Watch(silo.Join(), "/a", Persistent), "/d", Persistent))];
        Multi(writer, Enumerable.Range(0, creates).Select(i => Create($"/{"ad"[i % 2]}/{i}", isSecret: false)));

        Assert.Equal(creates, EventsOf(whole).Count);
        Assert.All(watchers, watcher => Assert.Null(watcher.Closed));
        int[] counts = [.. EventsOf(watchers[^1]).CountBy(e => e).Select(same => same.Value)];
        Assert.Equal(2, counts.Length);
        Assert.All(counts, count => Assert.Equal(hearAll, count == creates / 2));
    }

    [Fact]
    public void Repeated_events_come_before_the_deletion_of_the_parent_and_only_to_those_who_may_read_it()
    {
        var silo = new TestSilo();
        TestClient[] watchers = [.. Enumerable.Range(0, 200).Select(_ => silo.Join())];
        Array.ForEach(watchers[1..], watcher => watcher.AddAuth("digest", "user0:secret"));
        Array.ForEach(watchers, watcher => Watch(watcher, "/a", Persistent));
        string[] paths = ["/a", .. Enumerable.Range(0, 500).Select(i => $"/a/{i}")];
        Multi(watchers[1], [
            .. paths.Select(path => Create(path, isSecret: true)),
            .. paths.Reverse().Select(path => Change(OpCode.Delete, path))]);

        Assert.Empty(EventsOf(watchers[0]));
        Assert.Equal(
            [
                WatchEventType.NodeCreated,
                .. Enumerable.Repeat(WatchEventType.NodeChildrenChanged, 1000),
                WatchEventType.NodeDeleted,
            ],
            EventsOf(watchers[^1]).Select(e => (WatchEventType)e.Type));
    }

    [Fact]
    public void Each_session_hears_what_it_would_hear_alone_or_is_cut_before_a_gap()
    {
        int cut = 0;
        for (int seed = 0; seed < Seeds; seed++)
        {
            TestClient[] together = Play(seed);
            TestClient[] limited = Play(seed, mostEvents: 20 + (2 * seed));
            for (int number = 0; number < Watchers; number++)
            {
                var alone = EventsOf(Play(seed, only: number)[number]);
                var heard = EventsOf(limited[number]);
                bool isCut = limited[number].Closed is not null;
                Assert.True(alone.SequenceEqual(EventsOf(together[number])), $"seed {seed}");
                Assert.True(heard.CountBy(e => e).All(e => e.Value <= alone.Count(e.Key.Equals)), $"seed {seed}");
                (alone, heard) = (WithoutRepeats(alone), WithoutRepeats(heard));
                Assert.True(heard.SequenceEqual(isCut ? alone.Take(heard.Count) : alone), $"seed {seed}, limited");
                cut += isCut ? 1 : 0;
            }
        }

        Assert.InRange(cut, Seeds, Seeds * (Watchers - 1));
    }

    private static List<(long Zxid, int Type, string Path)> WithoutRepeats(List<(long, int Type, string)> events)
    {
        HashSet<(long, int, string)> seen = [];
        return events.FindAll(e => e.Type != (int)WatchEventType.NodeChildrenChanged || seen.Add(e));
    }

    // Random watches of all kinds, then random multis. Only every second watcher may read the secret znodes.
    private static TestClient[] Play(int seed, int? only = null, int? mostEvents = null)
    {
        var random = new Random(seed);
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxEntryEvents = mostEvents });
        TestClient writer = silo.Join();
        writer.AddAuth("digest", "user0:secret");
        Multi(writer, _folders.Select(folder => Create(folder, isSecret: false)));
        TestClient[] watchers = [.. Enumerable.Range(0, Watchers).Select(_ => silo.Join())];
        HashSet<string> present = [];
        for (int round = 0; round < 3; round++)
        {
            for (int number = 0; number < Watchers; number++)
            {
                var own = new Random(random.Next());
                if ((only ?? number) == number && watchers[number].Closed is null)
                {
                    watchers[number].AddAuth("digest", $"user{number % 2}:secret");
                    WatchAtRandom(watchers[number], own);
                }
            }

            Multi(writer, RandomWrites(random, present));
        }

        return watchers;
    }

    private static void WatchAtRandom(TestClient watcher, Random random)
    {
        Watch(watcher, random.Next(3) == 0 ? "/" : Folder(random), Recursive);
        Watch(watcher, random.Next(4) == 0 ? Folder(random) : Child(Folder(random), random), random.Next(2));
        foreach (OpCode read in (OpCode[])[OpCode.Exists, OpCode.GetChildren])
        {
            watcher.Add(read, w =>
            {
                w.WriteString(Child(Folder(random), random));
                w.WriteBool(true);
            });
        }

        watcher.Send();
    }

    private static IEnumerable<(OpCode, Action<JuteWriter>)> RandomWrites(Random random, HashSet<string> present)
    {
        for (int run = 0; run < 6; run++)
        {
            (string folder, bool isSecret) = (Folder(random), random.Next(3) == 0);
            for (int left = random.Next(12); left > 0; left--)
            {
                string path = Child(folder, random);
                yield return random.Next(20) == 0 ? Change(OpCode.SetData, "/")
                    : present.Add(path) ? Create(path, isSecret)
                    : Change(random.Next(2) == 0 && present.Remove(path) ? OpCode.Delete : OpCode.SetData, path);
            }
        }
    }

    private static string Folder(Random random) => _folders[random.Next(_folders.Length)];

    private static string Child(string folder, Random random) => $"{folder}/{new string('n', 1 + random.Next(5))}";

    private static (OpCode, Action<JuteWriter>) Create(string path, bool isSecret) => (OpCode.Create, w =>
    {
        w.WriteString(path);
        w.WriteBuffer([]);
        w.WriteInt(1);
        w.WriteInt((int)Permissions.All);
        w.WriteString(isSecret ? "auth" : "world");
        w.WriteString(isSecret ? "" : "anyone");
        w.WriteInt(0);
    });

    private static (OpCode, Action<JuteWriter>) Change(OpCode op, string path) => (op, w =>
    {
        w.WriteString(path);
        if (op == OpCode.SetData)
        {
            w.WriteBuffer([]);
        }

        w.WriteInt(-1);
    });

    private static void Multi(TestClient writer, IEnumerable<(OpCode, Action<JuteWriter>)> writes)
    {
        const OpCode End = (OpCode)(-1);
        writer.Add(OpCode.Multi, w =>
        {
            foreach ((OpCode op, Action<JuteWriter> body) in writes.Append((End, _ => { })))
            {
                w.WriteInt((int)op);
                w.WriteBool(op == End);
                w.WriteInt(-1);
                body(w);
            }
        });
        writer.Send();
    }

    private static TestClient Watch(TestClient watcher, string path, int mode)
    {
        watcher.Add(OpCode.AddWatch, w =>
        {
            w.WriteString(path);
            w.WriteInt(mode);
        });
        watcher.Send();
        return watcher;
    }

    private static List<(long Zxid, int Type, string Path)> EventsOf(TestClient watcher)
    {
        List<(long, int, string)> events = [];
        while (watcher.HasFrame)
        {
            if (watcher.Next() is { IsEvent: true } frame)
            {
                events.Add((frame.Zxid, frame.Event.Type, frame.Event.Path));
            }
        }

        return events;
    }
}
