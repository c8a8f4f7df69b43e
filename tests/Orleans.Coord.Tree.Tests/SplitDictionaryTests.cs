namespace Orleans.Coord.Tree.Tests;

/// <summary>Tables of watches that never grow much at once.</summary>
public sealed class SplitDictionaryTests
{
    [Fact]
    public void It_has_what_one_dictionary_would_have()
    {
        var random = new Random(1);
        var split = new SplitDictionary<int>();
        Dictionary<ulong, int> plain = [];
        for (int step = 0; step < 200_000; step++)
        {
            ulong key = (ulong)random.Next(40_000);
            Assert.Equal(plain.GetValueOrDefault(key), split[key]);
            if (random.Next(3) == 0)
            {
                plain.Remove(key);
                split.Remove(key);
            }
            else
            {
                plain[key] = split.GetOrAdd(key) = step;
            }
        }

        Assert.Equal(plain.Count, split.Count);
        Assert.All(plain, entry => Assert.Equal(entry.Value, split[entry.Key]));
    }

    [Fact]
    public void No_recursive_watch_makes_the_tables_of_all_sessions_grow_at_once()
    {
        const int Recursive = 1;
        var grid = new Harness();
        long most = 0;
        for (int i = 0; i < 80_000; i++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Equal(CoordErrorCode.Ok, grid.AddWatch($"/a/a/a/a/a/a/a/a/{i}", Recursive, session: 1 + (i % 10)));
            most = Math.Max(most, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        Assert.InRange(most, 0, 3 << 20);
    }
}
