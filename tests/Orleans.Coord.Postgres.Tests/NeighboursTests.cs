using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Runtime;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>Who has ended, who gives way, and who may have an address. The suite `guest` has real processes.</summary>
public sealed class NeighboursTests(SharedServer shared) : IClassFixture<SharedServer>
{
    private static readonly ProcessMark _elsewhere = new("other", "other", 1, 1);

    [Fact]
    public void A_process_is_gone_only_if_its_own_namespace_shows_that()
    {
        using Process child = Process.Start(
            new ProcessStartInfo("dotnet", "--list-runtimes") { RedirectStandardOutput = true })!;
        ProcessMark ended = ProcessMark.Of(child.Id) ?? ProcessMark.Own with { Pid = child.Id };
        child.Kill();
        child.WaitForExit();

        Assert.False(ProcessMark.Own.IsGone);
        Assert.True(ended.IsGone);
        Assert.True((ProcessMark.Own with { Start = ProcessMark.Own.Start - 1 }).IsGone);
        Assert.False((ended with { Pids = "other" }).IsGone);
    }

    [Fact]
    public void An_address_that_platforms_give_to_each_container_comes_last() => Assert.Equal(
        ["10.0.0.7", "fd00::7", "169.254.172.2"],
        ThisMachine.BestFirst("169.254.172.2 127.0.0.1 fd00::7 fe80::1 10.0.0.7".Split(' ').Select(IPAddress.Parse))
            .Select(static address => address.ToString()));

    [PostgresFact]
    public async Task A_free_port_ends_only_a_silo_of_this_network_and_only_a_developers_process_loses_its_session()
    {
        (Neighbours neighbours, string name) = await NewAsync("Production", "192.0.2.1");
        (ProcessMark gone, string here) = (ProcessMark.Own with { Start = 1 }, Dns.GetHostName());
        int[] ports = FreePorts.Find(8);
        await InsertAsync(name, here, "127.0.0.1", ports[0], new(gone, GivesWay: true, Session: 7));
        await InsertAsync(name, here, "127.0.0.1", ports[1], new(ProcessMark.Own, GivesWay: true, Session: 8));
        await InsertAsync(name, here, "192.0.2.1", ports[2], new(gone, GivesWay: false, Session: 9));

        // A container of another machine, two clones of this one, and a silo of 0.6.0.
        await InsertAsync(name, here, "192.0.2.1", ports[3], new(_elsewhere, false));
        await InsertAsync(name, here, "192.0.2.2", ports[4], new(gone, false));
        await InsertAsync(name, "clone", "192.0.2.1", ports[5], new(gone, false));
        await InsertAsync(name, here, "192.0.2.1", ports[6], label: null);
        await neighbours.MakeRoomAsync(CancellationToken.None).Soon();

        // A clone that differs in nothing has come, and has had this silo declared dead.
        await InsertAsync(name, here, "192.0.2.1", ports[7], new(gone, false));
        await neighbours.MakeRoomAsync(CancellationToken.None).Soon();

        Assert.Equal(string.Join(' ', ports[..3].Order()), await DeadAsync(name, "port"));
        Assert.Equal([7], neighbours.TakeLeftSessions());
    }

    [PostgresFact]
    public async Task An_address_is_taken_while_its_row_is_renewed_however_old_an_outage_has_made_that()
    {
        (Neighbours neighbours, string name) = await NewAsync("Production", "192.0.2.1");
        await InsertAsync(name, "twin", "192.0.2.1", 11111, new(_elsewhere, false));

        Assert.False(await AfterOutageAsync(name, IsFreeAsync));

        Assert.True(await IsFreeAsync());
        Assert.Equal("twin", await DeadAsync(name));

        Task<bool> IsFreeAsync() => neighbours.IsFreeAsync(
            SiloAddress.New(IPAddress.Parse("192.0.2.1"), 11111, 6), CancellationToken.None).Soon();
    }

    [PostgresFact]
    public async Task A_replica_keeps_its_port_although_a_dead_one_had_it_with_a_clock_that_was_ahead()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica first = await Replica.StartAsync(database);
        int port = FreePorts.Find();
        await AskAsync(
            database,
            $"INSERT INTO coord_silo VALUES ('Shop', '127.0.0.1', {port}, {int.MaxValue}, 'Silo_1', 'ahead', 6, 0, '', "
            + "now(), now()); UPDATE coord_cluster SET version = version + 1");
        await using Replica second = await Replica.StartAsync(database);

        await using Replica third = await Replica.StartAsync(database, coord => coord.Port = port);

        await using Recipes.CoordHandle held = await third.Lock.AcquireAsync().Soon();
        Assert.Equal(port, third.Silo!.Self.Endpoint.Port);
    }

    [PostgresFact]
    public async Task A_developers_replica_that_has_joined_leaves_when_production_shows_itself()
    {
        string database = await shared.Server.NewDatabaseAsync();
        await using Replica laptop = await Replica.StartAsync(database);
        await AskAsync(
            database,
            $"INSERT INTO coord_silo VALUES ('Shop', '127.0.0.1', {FreePorts.Find()}, 5, 'Silo_1', 'server', 3, 0, '', "
            + "now(), now()); UPDATE coord_cluster SET version = version + 1");

        await Eventually.TrueAsync(
            async () =>
            {
                await AskAsync(database, "UPDATE coord_silo SET alive = now() WHERE host = 'server'");
                await Task.Delay(300);
                return (await laptop.HealthAsync()).Entries["coord-database"].Description!
                    .Contains("runs on server", StringComparison.Ordinal);
            },
            "the laptop gives way");
        Assert.Equal(3, await AskAsync(database, "SELECT status FROM coord_silo WHERE host = 'server'"));
    }

    [PostgresFact]
    public async Task Development_on_a_loopback_gives_way_to_production_and_not_to_another_developer()
    {
        (Neighbours production, string name) = await NewAsync("Production", "192.0.2.1");
        (Neighbours laptop, _) = await NewAsync("Development", address: null, name);
        await InsertAsync(name, "server", "127.0.0.1", FreePorts.Find(), new(_elsewhere, GivesWay: true));

        var refusal = await AfterOutageAsync(
            name, () => Assert.ThrowsAsync<StartupException>(() => laptop.MakeRoomAsync(CancellationToken.None)));
        Assert.Contains("runs on server", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("", await DeadAsync(name));

        Assert.Equal("server", await AfterOutageAsync(name, async () =>
        {
            await production.MakeRoomAsync(CancellationToken.None);
            return await DeadAsync(name);
        }));
    }

    private async Task<(Neighbours, string)> NewAsync(string environment, string? address, string? name = null)
    {
        name ??= Guid.NewGuid().ToString();
        var plan = ReplicaPlan.Of(
            new() { Name = name, Address = address }, new(), Replica.Builder(environment: environment).Environment, []);
        var table = new MembershipTable(shared.Database, name);
        await table.InitializeMembershipTable(tryInitTableVersion: true);
        return (new Neighbours(table, plan, NullLogger.Instance), name);
    }

    private Task<object?> InsertAsync(string name, string host, string address, int port, SiloLabel? label) => AskAsync(
        shared.Server.ConnectionString,
        $"INSERT INTO coord_silo VALUES ('{name}', '{address}', {port}, 5, '{label?.ToString() ?? "Silo_1"}', "
        + $"'{host}', 3, 0, '', now(), now())");

    private Task<object?> AgeAsync(string name, string interval) => AskAsync(
        shared.Server.ConnectionString,
        $"UPDATE coord_silo SET alive = now() + interval '{interval}' WHERE cluster_id = '{name}'");

    private Task<object?> DeadAsync(string name, string column = "host") => AskAsync(
        shared.Server.ConnectionString,
        $"SELECT coalesce(string_agg({column}::text, ' ' ORDER BY {column}), '') FROM coord_silo "
        + $"WHERE cluster_id = '{name}' AND status = 6");

    // The rows are old when the judgement begins, and their silos renew them soon after.
    private async Task<T> AfterOutageAsync<T>(string name, Func<Task<T>> judge)
    {
        await AgeAsync(name, "-1 minute");
        Task<T> judgement = judge();
        await Task.Delay(300);
        await Eventually.TrueAsync(
            async () =>
            {
                await AgeAsync(name, "0");
                await Task.Delay(100);
                return judgement.IsCompleted;
            },
            "the row is judged");
        return await judgement;
    }
}
