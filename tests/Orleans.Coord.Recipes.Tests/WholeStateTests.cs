using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>Caches and streams show a transaction whole or not at all.</summary>
public sealed class WholeStateTests : WithOneServer
{
    private const int Rounds = 100;

    [Fact]
    public async Task A_cache_and_a_configuration_never_show_half_a_transaction()
    {
        await Other.CreateTransaction().Create("/c").Create("/c/User", Bytes("0")).Create("/c/Password", Bytes("0"))
            .Create("/c/0").CommitAsync();
        var seen = new ConcurrentQueue<(string? User, string? Password)>();
        using var configuration =
            (ConfigurationRoot)new ConfigurationBuilder().AddCoord(Server.ConnectionString, "/c").Build();
        using IDisposable reloads = ChangeToken.OnChange(
            configuration.GetReloadToken, () => seen.Enqueue((configuration["User"], configuration["Password"])));
        await using CoordTreeCache cache = await Source.StartTreeCacheAsync("/c");
        Task following = Task.Run(async () =>
        {
            await foreach (IReadOnlyDictionary<string, ZnodeData> now in cache.WatchAsync())
            {
                string user = now["/c/User"].GetText();
                Assert.Equal(["/c", $"/c/{user}", "/c/Password", "/c/User"], now.Keys);
                Assert.Equal(user, now["/c/Password"].GetText());
                if (user == $"{Rounds}")
                {
                    return;
                }
            }
        });
        for (int i = 1; i <= Rounds; i++)
        {
            await Other.CreateTransaction().Set("/c/User", Bytes($"{i}")).Delete($"/c/{i - 1}").Create($"/c/{i}")
                .Set("/c/Password", Bytes($"{i}")).CommitAsync();
            if (i % 25 == 0 && i < Rounds)
            {
                // The cache reads everything again while the writes go on.
                Server.DropConnections(Source.Current.SessionId);
            }
        }

        await following.Soon();
        await Eventually.TrueAsync(() => seen.Contains(($"{Rounds}", $"{Rounds}")), "the last one is loaded");
        Assert.All(seen, static pair => Assert.Equal(pair.User, pair.Password));
    }

    [Fact]
    public async Task A_cache_follows_writes_that_never_pause()
    {
        await Other.CreateTransaction().Create("/c").Create("/c/a").Create("/c/b").CommitAsync();
        bool writes = true;
        Task writing = Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(async () =>
        {
            while (Volatile.Read(ref writes))
            {
                await Other.CreateTransaction().Set("/c/a", default).Set("/c/b", default).CommitAsync();
            }
        })));
        await using CoordTreeCache cache = await Source.StartTreeCacheAsync("/c");
        await using IAsyncEnumerator<IReadOnlyDictionary<string, ZnodeData>> states =
            cache.WatchAsync().GetAsyncEnumerator();
        for (int i = 0; i < Rounds; i++)
        {
            IReadOnlyDictionary<string, ZnodeData> now = await states.NextAsync();
            Assert.Equal(now["/c/a"].Stat.Version, now["/c/b"].Stat.Version);
        }

        Volatile.Write(ref writes, false);
        await writing.Soon();
    }

    [Fact]
    public async Task A_group_shows_its_real_lists_in_order_while_names_return_and_connections_break()
    {
        Acl[] hidden = [new(Permissions.Write, "world", "anyone")];
        var random = new Random(1);
        SortedDictionary<string, string> group = [];
        List<string> real = [""];
        await Other.CreateAsync("/g");
        Task<List<string>> seen = Source.CreateGroup("/g").WatchMembersAsync()
            .Select(static list => string.Concat(list.Select(static member => member.Id + Text(member.Data))))
            .TakeWhile(static list => !list.Contains('z', StringComparison.Ordinal)).ToListAsync().AsTask();
        for (int i = 1; i <= 5 * Rounds; i++)
        {
            CoordTransaction change = Other.CreateTransaction();
            foreach (char name in random.GetItems<char>("abcdefghij", random.Next(1, 4)))
            {
                bool isHidden = name == 'a';
                _ = group.Remove($"{name}") ? change.Delete($"/g/{name}") : change.Create(
                    $"/g/{name}", Bytes(group[$"{name}"] = isHidden ? "" : $"{i}"), acl: isHidden ? hidden : null);
            }

            await change.CommitAsync();
            real.Add(string.Concat(group.Select(static member => member.Key + member.Value)));
            if (i % Rounds == 0)
            {
                Server.DropConnections(Source.Current.SessionId);
            }
        }

        await Other.CreateAsync("/g/z");
        int at = 0;
        Assert.All(await seen.Soon(), list => Assert.NotEqual(-1, at = real.IndexOf(list, at)));
    }

    [Fact]
    public async Task A_group_whose_member_is_replaced_never_looks_empty()
    {
        await Other.EnsurePathAsync("/g/0");
        await using IAsyncEnumerator<IReadOnlyList<GroupMember>> lists =
            Source.CreateGroup("/g").WatchMembersAsync().GetAsyncEnumerator();
        Task replacing = Task.Run(async () =>
        {
            for (int i = 1; i <= 5 * Rounds; i++)
            {
                await Other.CreateTransaction().Delete($"/g/{i - 1}").Create($"/g/{i}").CommitAsync();
            }
        });
        while (Assert.Single(await lists.NextAsync()).Id != $"{5 * Rounds}")
        {
            Assert.False(replacing.IsFaulted);
        }

        await replacing.Soon();
    }
}
