using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;

namespace Orleans.Coord.Client.Hosting.Tests;

public sealed class WorkPlannerTests : WithOneServer
{
    private static readonly Kind Pollers = new("poller", "/keys");

    [Fact]
    public async Task Hosts_share_the_keys_and_the_fixed_work_of_the_kinds_that_they_have()
    {
        Kind[] common = [.. Enumerable.Range(0, 6).Select(static number => new Kind($"fixed\n{number}"))];
        await using Host old = new(Source, "old", common);
        await using Host ann = new(Source, "ann", [.. common, Pollers]);
        await using (Host bob = new(Source, "bob", [.. common, Pollers]))
        {
            await Other.CreateAsync("/keys");
            await Task.WhenAll(Enumerable.Range(0, 10).Select(key => AddAsync($"tenant {key}")));
            await Eventually.TrueAsync(() => (old.Own, ann.Own, bob.Own) == (2, 7, 7), "the work is spread");
        }

        await Eventually.TrueAsync(() => (old.Own, ann.Own) == (3, 13), "the others have its share");
        await Server.ExpireSessionAsync(Source.Current);
        await Other.DeleteAsync("/keys/" + WorkKeys.NameOf("tenant 0"));
        await Eventually.TrueAsync(() => (old.Own, ann.Own) == (3, 12), "the next session plans");
    }

    [Fact]
    public async Task A_host_that_may_not_join_says_why_and_joins_when_it_may()
    {
        await Other.CreateAsync("/hosts", acl: [new(Permissions.Read | Permissions.Admin, "world", "anyone")]);
        await using Host host = new(Source, "ann", [new("report")]);
        await Eventually.TrueAsync(
            () => host.Planner.Fault is CoordException { Code: CoordErrorCode.NoAuth }, "it is refused");
        await Other.SetAclAsync("/hosts", [Acl.Open]);
        await Eventually.TrueAsync(() => host.Own == 1 && host.Planner.Fault is null, "it has joined");
    }

    [Fact]
    public async Task A_key_is_any_text_of_a_limited_length()
    {
        string[] keys = ["", " ", ".", "..", "#", "%2F", "a/b", "A/B", "\0\n", "Köln 😀", new string('/', 1000)];
        await Other.CreateAsync("/keys");
        await Other.CreateAsync("/keys/made by hand");
        Assert.DoesNotContain(false, await Task.WhenAll(keys.Select(AddAsync)));
        Assert.DoesNotContain(true, await Task.WhenAll(keys.Select(AddAsync)));
        Assert.Equal(keys.Order(StringComparer.Ordinal), await WorkKeys.ListAsync(Other, "/keys", default));
        await Assert.ThrowsAsync<ArgumentException>(() => AddAsync(new string('a', 1001)));
        await Assert.ThrowsAsync<ArgumentException>(() => AddAsync("\ud800"));
    }

    [Fact]
    public async Task Past_the_limit_only_a_new_key_is_refused()
    {
        CoordTransaction all = Other.CreateTransaction().Create("/keys");
        await Enumerable.Range(1, WorkKeys.MaxKeys - 1)
            .Aggregate(all, static (with, key) => with.Create($"/keys/{key}")).CommitAsync();
        Assert.True(await AddAsync("last"));
        CoordException refusal = await Assert.ThrowsAsync<CoordException>(() => AddAsync("x"));
        Assert.Equal(CoordErrorCode.QuotaExceeded, refusal.Code);
        Assert.False(await AddAsync("last"));
    }

    [Fact]
    public async Task The_first_application_keeps_a_name()
    {
        Assert.Equal("Shop", await WorkOwner.ClaimAsync(Other, "/work/importer", "Shop", default));
        Assert.Equal("Shop", await WorkOwner.ClaimAsync(Other, "/work/importer", "Billing", default));
    }

    private Task<bool> AddAsync(string key) => WorkKeys.AddAsync(
        Other, "/keys", key, static async (client, path) => (await client.TryCreateAsync(path)).Succeeded, default);

    private sealed record Kind(string Name, string? KeysPath = null);

    private sealed class Host : IAsyncDisposable
    {
        private readonly ConcurrentDictionary<Kind, int> _own = new();
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _run;

        public Host(CoordDataSource source, string name, Kind[] kinds)
        {
            Planner = new(source, "/hosts", name, [.. kinds.Select(Counted)], NullLogger.Instance);
            _run = Planner.RunAsync(_stop.Token);

            WorkKind Counted(Kind kind) => new(
                kind.Name, kind.KeysPath,
                plan => _own[kind] = plan.Values.Count(order => order is [var first, ..] && first == name));
        }

        public WorkPlanner Planner { get; }

        public int Own => _own.Values.Sum();

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _run.Soon();
            _stop.Dispose();
        }
    }
}
