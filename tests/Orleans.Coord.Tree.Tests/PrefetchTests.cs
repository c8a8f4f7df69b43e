using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

public sealed class PrefetchTests
{
    [Fact]
    public void It_finds_the_znodes_that_requests_name()
    {
        var grid = new Harness();
        grid.Create("/a");
        grid.Create("/a/b");
        Prefetch prefetch = grid.Machine.Prefetch;
        prefetch.Add(OpCode.GetData, Body.PathWatch("/a", watch: false));
        prefetch.Add(OpCode.SetData, Body.SetData("/a/b", "x"u8.ToArray(), -1));
        prefetch.Add(OpCode.GetData, Body.PathWatch("/a/missing", watch: false));
        prefetch.Add(OpCode.GetData, Body.PathWatch("/missing/b", watch: false));
        prefetch.Add(OpCode.Ping, []);
        Assert.Equal(2, prefetch.Run());
        Assert.Equal(0, prefetch.Run());
    }

    [Fact]
    public void Requests_get_their_znodes_from_it_in_order()
    {
        var grid = new Harness();
        grid.Create("/a");
        grid.Create("/b");
        Prefetch prefetch = ReadAhead(grid, "/a", "/missing/a", "/b");
        Assert.Equal(-1, prefetch.Take("/b"u8));
        Assert.NotEqual(-1, prefetch.Take("/a"u8));
        Assert.Equal(-1, prefetch.Take("/missing/a"u8));
        Assert.NotEqual(-1, prefetch.Take("/b"u8));
        Assert.Equal(-1, prefetch.Take("/b"u8));
    }

    [Fact]
    public void A_deleted_znode_is_not_mistaken_for_the_one_that_gets_its_slot()
    {
        var grid = new Harness();
        grid.Open(1);
        grid.Create("/a");
        grid.Create("/b");
        grid.Create("/a/x", flags: 1, session: 1);
        ReadAhead(grid, "/a/x", "/b/x");
        grid.Write(OpCode.CloseSession, [], session: 1);
        grid.Create("/b/x");
        Assert.Equal(CoordErrorCode.NoNode, grid.GetData("/a/x"));
        Assert.Equal(CoordErrorCode.Ok, grid.GetData("/b/x"));
    }

    [Fact]
    public void A_name_is_not_mistaken_for_one_with_a_similar_hash()
    {
        string[] alike = [.. Enumerable.Range(0, 2_000).Select(static i => $"/{i}")
            .GroupBy(static path => (ushort)TreeHash.Bytes(Harness.Bytes(path[1..]), ZnodeTree.RootHash))
            .First(static paths => paths.Count() > 1)];
        var grid = new Harness();
        grid.Create(alike[0]);
        ReadAhead(grid, alike[1]);
        Assert.Equal(CoordErrorCode.NoNode, grid.GetData(alike[1]));
    }

    [Fact]
    public void Only_large_trees_need_it()
    {
        var grid = new Harness();
        Assert.False(grid.Machine.Prefetch.IsWorthwhile);
        string data = new('x', 1_800);
        for (int i = 0; i < 500; i++)
        {
            grid.Create($"/{i}", data: data);
        }

        Assert.True(grid.Machine.Prefetch.IsWorthwhile);
    }

    [Theory]
    [InlineData(31)]
    [InlineData(32)]
    public void It_changes_nothing_whatever_the_requests_are(ulong seed)
    {
        var random = new SplitMix64(seed);
        var script = new Script(seed, withQuotas: true) { WithNumbers = true };
        var grid = new Harness();
        var other = new CoordStateMachine();
        var result = new ApplyResult();
        for (int i = 1; i <= 100 * Prefetch.MaxRequests; i++)
        {
            script.Step(grid);
            // A damaged request can make the rest of its batch useless, so every second batch has none.
            bool mayDamage = (i - 1) / Prefetch.MaxRequests % 2 == 0;
            if (Command.TryRead(grid.Log[^1], out Command command))
            {
                byte[] body = command.Body.ToArray();
                if (mayDamage && body.Length > 0 && random.Below(3) == 0)
                {
                    body[random.Below(body.Length)] = (byte)random.Below(256);
                }

                int start = mayDamage && random.Below(4) == 0 ? random.Below(body.Length + 1) : 0;
                other.Prefetch.Add(command.Op, body.AsSpan(start));
            }

            if (i % Prefetch.MaxRequests == 0)
            {
                other.Prefetch.Run();
                while (other.LastApplied < grid.Log.Count)
                {
                    other.Apply(other.LastApplied + 1, grid.Log[(int)other.LastApplied], result);
                }

                Assert.Equal(grid.Machine.Digest, other.Digest);
            }
        }

        Assert.Equal(TreeDump.Of(grid.Machine), TreeDump.Of(other));
    }

    private static Prefetch ReadAhead(Harness grid, params string[] paths)
    {
        Prefetch prefetch = grid.Machine.Prefetch;
        Array.ForEach(paths, path => prefetch.Add(OpCode.GetData, Body.PathWatch(path, watch: false)));
        Assert.NotEqual(0, prefetch.Run());
        return prefetch;
    }
}
