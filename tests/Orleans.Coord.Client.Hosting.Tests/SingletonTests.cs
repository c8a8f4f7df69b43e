using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Singletons that are plain classes.</summary>
public sealed class SingletonTests : WithHosts
{
    private const string Importer = "importer";
    private const string Pollers = "poller";
    private const string Acme = "acme";

    [Fact]
    public async Task A_singleton_outlives_its_session_and_its_host_and_only_its_holder_writes_its_state()
    {
        await using TestHost ann = await StartAsync("ann", AddImporter);
        await Seen.SharesAsync("ann 1");
        CoordSingletonRun first = Seen.Runs[Importer];
        Assert.Equal((Importer, null, null), (first.Name, first.Key, first.GetState<Cursor>()));
        await first.WriteStateAsync(new Cursor(7, "Köln"));

        await Server.ExpireSessionAsync(ann.Get<CoordDataSource>().Current);
        await Eventually.TrueAsync(() => Seen.Begun.Count == 2, "it runs again");
        await Assert.ThrowsAnyAsync<CoordException>(() => first.WriteStateAsync(new Cursor(8, "late")));

        // A host's only singleton has no reason to move.
        await using TestHost bob = await StartAsync("bob", AddImporter);
        await Eventually.TrueAsync(async () => await Singletons.GetAsync(Importer) is { Hosts: 2 }, "two hosts");
        CoordSingletonStatus status = Assert.Single(await Singletons.ListAsync());
        Assert.Equal(
            (Importer, null, Seen.Runs[Importer].FencingToken), (status.Name, status.Key, status.FencingToken));
        Assert.EndsWith($"pid {Environment.ProcessId}", status.Runner, StringComparison.Ordinal);

        await ann.Host.StopAsync();
        await Seen.SharesAsync("bob 1");
        Assert.Equal((3, new Cursor(7, "Köln")), (Seen.Begun.Count, Seen.Runs[Importer].GetState<Cursor>()));
        Assert.Empty(Seen.Faults);
    }

    [Fact]
    public async Task A_state_that_would_not_come_back_is_refused()
    {
        await using TestHost ann = await StartAsync("ann", AddImporter);
        await Seen.SharesAsync("ann 1");
        CoordSingletonRun run = Seen.Runs[Importer];
        await run.WriteStateAsync((1, "tuple"));
        Assert.Equal((1, "tuple"), run.GetState<(int, string)>());
        Exception refusal =
            await Assert.ThrowsAsync<InvalidOperationException>(() => run.WriteStateAsync(Closed.At(5)));
        Assert.Contains("Closed.Position would not come back", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Keys_are_spread_and_only_a_hosts_share_moves_when_it_comes_or_goes()
    {
        await using TestHost ann = await StartAsync("ann", AddPollers);
        await using TestHost bob = await StartAsync("bob", AddPollers);
        await AddAsync(24);
        await Seen.SharesAsync("ann 12, bob 12");
        await using (await StartAsync("cid", AddPollers))
        {
            await Seen.SharesAsync("ann 8, bob 8, cid 8");
            Seen.Begun.Clear();
        }

        await Seen.SharesAsync("ann 12, bob 12");
        Assert.InRange(Seen.Begun.Count, 8, 14);
        Assert.All(await Singletons.ListKeysAsync(Pollers), static key => Assert.Equal(2, key.Hosts));
        Assert.Empty(Seen.Faults);
        Assert.DoesNotContain(Log.Lines, static line => line.Level >= LogLevel.Warning);
    }

    [Fact]
    public async Task A_host_that_hangs_gets_no_key_that_works_and_another_starts_its_new_ones()
    {
        await using TestHost ann = await StartAsync("ann", AddPollers);
        await AddAsync(4);
        await Seen.SharesAsync("ann 4");
        await using CoordHandle hung =
            await Source.CreateGroup("/coord-singletons/#hosts/plain").JoinAsync("hung", Bytes(Pollers));
        await AddAsync(12);
        await Seen.SharesAsync("ann 12");
        Assert.Equal(12, Seen.Begun.Count);
    }

    [Fact]
    public async Task A_pause_stops_the_work_and_outlives_the_hosts_and_adding_the_key_again()
    {
        await using (await StartAsync("ann", AddImporter + AddPollers))
        {
            await Singletons.AddAsync(Pollers, Acme);
            await Seen.SharesAsync("ann 2");
            await Seen.Runs[Acme].WriteStateAsync(41);
            Assert.Equal((true, false), (await Singletons.PauseAsync(Importer), await Singletons.PauseAsync(Importer)));
            Assert.True(await Singletons.PauseAsync(Pollers, Acme));
            await Seen.SharesAsync("");
        }

        await using TestHost bob = await StartAsync("bob", AddImporter + AddPollers);
        Assert.False(await Singletons.AddAsync(Pollers, Acme));
        Assert.True(await Singletons.RemoveAsync(Pollers, Acme, keepState: true));
        Assert.True(await Singletons.AddAsync(Pollers, Acme));
        await Singletons.AddAsync(Pollers, "witness");
        await Seen.SharesAsync("bob 1");
        Assert.Equal(3, Seen.Begun.Count);
        Assert.NotNull((await Singletons.GetAsync(Pollers, Acme))!.PausedBy);
        Assert.Equal("", await bob.ProblemsAsync());

        Assert.Equal((true, false), (await Singletons.ResumeAsync(Importer), await Singletons.ResumeAsync(Importer)));
        Assert.True(await bob.Get<CoordSingletons>().ResumeAsync(Pollers, Acme));
        await Seen.SharesAsync("bob 3");
        Assert.Equal(41, Seen.Runs[Acme].GetState<int>());
    }

    [Fact]
    public async Task A_key_that_is_removed_with_its_state_leaves_nothing_behind()
    {
        await using TestHost ann = await StartAsync("ann", AddPollers);
        foreach (string key in (string[])["", "..", "a/b", "line\nbreak\0", new string('ü', 500)])
        {
            await Singletons.AddAsync(Pollers, key);
            await Seen.SharesAsync("ann 1");
            CoordSingletonRun run = Seen.Runs[key];
            await run.WriteStateAsync(1);
            await Singletons.PauseAsync(Pollers, key);
            Assert.Equal(key, Assert.Single(await Singletons.ListKeysAsync(Pollers)).Key);
            Assert.True(await Singletons.RemoveAsync(Pollers, key, keepState: false));
            Assert.Empty(Seen.Working);
            await Assert.ThrowsAnyAsync<Exception>(() => run.WriteStateAsync(2));
        }

        foreach (string folder in (string[])["keys", "states", "status"])
        {
            await ChildrenAsync($"/coord-singletons/{Pollers}/{folder}", 0);
        }
    }

    [Fact]
    public async Task Keys_that_keep_failing_show_their_errors_and_write_them_only_now_and_then()
    {
        const string Measured = "measured";
        Seen.Work = static (key, _, _) => throw new IOException($"No feed for {key}");
        await using TestHost ann = await StartAsync("ann", static all => all.AddCoordSingletonByKey<Poller>(Measured));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(key => Singletons.AddAsync(Measured, $"t{key}")));
        await Eventually.TrueAsync(
            () => Seen.Begun.CountBy(one => one.What).Count(key => key.Value > 3) == 3, "retries");

        CoordSingletonStatus key = (await Singletons.GetAsync(Measured, "t1"))!;
        Assert.Equal((true, "IOException: No feed for t1"), (key.IsFailing, key.LastError));
        Assert.Equal(0, (await Other.ExistsAsync($"/coord-singletons/{Measured}/status/t1"))!.Value.Version);
        Assert.Equal(
            "Degraded: The singleton measured/t0 fails: IOException: No feed for t0. "
            + "3 of its keys are in trouble: t0, t1, t2.",
            await ann.ProblemsAsync());
        Assert.Equal(3, Gauge("coord.singleton.failing", Measured));
        Assert.Equal(1, Log.Lines.Count(static line => line.Level >= LogLevel.Error));

        // One recovers by returning, one by lasting, and nobody minds one that is paused.
        Seen.Work = static (key, host, lost) => key == "t0" ? Task.CompletedTask : Witness.Forever(key, host, lost);
        await Singletons.PauseAsync(Measured, "t2");
        await Eventually.TrueAsync(async () => await ann.ProblemsAsync() == "", "it is healthy");
        key = (await Singletons.GetAsync(Measured, "t1"))!;
        Assert.Equal((false, "IOException: No feed for t1"), (key.IsFailing, key.LastError));
        Assert.Equal(1, Gauge("coord.singleton.paused", Measured));
    }

    [Fact]
    public async Task Keys_that_fail_on_one_host_work_on_the_other()
    {
        Seen.Work =
            static (key, host, lost) => host == "ann" ? throw new IOException() : Witness.Forever(key, host, lost);
        await using TestHost ann = await StartAsync("ann", AddPollers);
        await using TestHost bob = await StartAsync("bob", AddPollers);
        await AddAsync(10);
        await Seen.SharesAsync("bob 10");
        Assert.Empty(Seen.Faults);
    }

    [Fact]
    public async Task Names_that_do_not_exist_are_refused()
    {
        await using TestHost ann = await StartAsync("ann", AddImporter + AddPollers);
        await Seen.SharesAsync("ann 1");
        foreach (CoordSingletons singletons in (CoordSingletons[])[Singletons, ann.Get<CoordSingletons>()])
        {
            await Assert.ThrowsAsync<KeyNotFoundException>(() => singletons.AddAsync("pollr", Acme));
            await Assert.ThrowsAsync<KeyNotFoundException>(() => singletons.AddAsync(Importer, Acme));
            await Assert.ThrowsAsync<KeyNotFoundException>(() => singletons.PauseAsync(Pollers));
            await Assert.ThrowsAsync<KeyNotFoundException>(() => singletons.PauseAsync(Pollers, Acme));
            await Assert.ThrowsAsync<KeyNotFoundException>(() => singletons.PauseAsync(Importer, Acme));
            await Assert.ThrowsAsync<ArgumentException>(() => singletons.AddAsync(Pollers, new('k', 1001)));
            Assert.Null(await singletons.GetAsync("importr"));
        }

        await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync("bob", AddImporter + AddImporter));
        await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync("bob", static all => all.AddCoordSingleton<Poller>("a/b")));
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
        {
            // If the server answers only after the start, the host is stopped then.
            await using TestHost other = await StartAsync(
                "bob",
                static all => all.AddCoordSingleton<Poller>(Importer, static one => one.Application = "Billing"));
            await other.Get<SingletonService>().ExecuteTask!.Soon();
        });
        Assert.Contains("this is 'Billing'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_login_protects_a_singleton_and_leaves_room_for_other_applications()
    {
        await using TestHost shop = await StartAsync(
            "shop", AddPollers, client: static options => options.Auth.Add(CoordAuth.Digest("shop", "secret")));
        await shop.Get<CoordSingletons>().AddAsync(Pollers, Acme);
        await using TestHost other = await StartAsync(
            "other", AddImporter, client: static options => options.Auth.Add(CoordAuth.Digest("other", "secret")));
        await Seen.SharesAsync("other 1, shop 1");
        Assert.Equal(Importer, Assert.Single(await other.Get<CoordSingletons>().ListAsync()).Name);
        foreach (Func<Task> write in (Func<Task>[])
        [
            () => Other.SetAsync($"/coord-singletons/{Pollers}/states/{Acme}", Bytes("1")),
            () => Other.CreateAsync($"/coord-singletons/{Pollers}/status/{Acme}"),
            () => Other.DeleteAsync($"/coord-singletons/{Pollers}/keys/{Acme}"),
        ])
        {
            Assert.Equal(CoordErrorCode.NoAuth, (await Assert.ThrowsAsync<CoordException>(write)).Code);
        }
    }

    [Fact]
    public async Task A_class_that_replaces_a_grain_waits_for_its_lock_and_has_its_keys_and_states()
    {
        const string Root = "/orleans/shop/singletons";
        await Other.EnsurePathAsync($"{Root}/classes/{Pollers}/keys/{Acme}");
        await Other.CreateAsync(
            $"{Root}/poller%2Facme", Bytes("""{"$id":"1","$type":"Shop.Cursor, Shop","Position":41,"Page":"b"}"""));
        CoordHandle grain = await Source.CreateElection($"{Root}/poller%2Facme/lock", "silo").CampaignAsync();
        await using TestHost ann = await StartAsync(
            "ann",
            static all => all.AddCoordSingletonByKey<Poller>(Pollers, static one => one.GrainServiceId = "shop"));
        await ChildrenAsync($"{Root}/poller%2Facme/lock", 2);
        Assert.Empty(Seen.Begun);
        await grain.DisposeAsync();
        await Seen.SharesAsync("ann 1");
        Assert.Equal(new Cursor(41, "b"), Seen.Runs[Acme].GetState<Cursor>());
        Assert.True(await ann.Get<CoordSingletons>().PauseAsync(Pollers, Acme));
    }

    private static Action<IServiceCollection> AddImporter => static all => all.AddCoordSingleton<Poller>(Importer);

    private static Action<IServiceCollection> AddPollers => static all => all.AddCoordSingletonByKey<Poller>(Pollers);

    private static int Gauge(string metric, string name)
    {
        int value = -1;
        using var meters = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Name == metric)
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            },
        };
        meters.SetMeasurementEventCallback<int>(
            (_, count, tags, _) => value = name.Equals(tags[0].Value) ? count : value);
        meters.Start();
        meters.RecordObservableInstruments();
        return value;
    }

    private Task<bool[]> AddAsync(int keys) =>
        Task.WhenAll(Enumerable.Range(0, keys).Select(key => Singletons.AddAsync(Pollers, $"tenant-{key}")));

    internal sealed record Cursor(long Position, string Page);

    internal sealed class Closed
    {
        public long Position { get; private set; }

        public static Closed At(long position) => new() { Position = position };
    }
}
