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
    public async Task A_free_port_ends_only_a_silo_of_this_network_and_only_a_gone_process_loses_its_session()
    {
        (Neighbours neighbours, string name) = await NewAsync("Production", "192.0.2.1");
        ProcessMark gone = ProcessMark.Own with { Start = 1 };
        await InsertAsync(name, "killed", "192.0.2.1", FreePorts.Find(), new(gone, false, Session: 7));
        await InsertAsync(name, "rebuilt", "192.0.2.1", FreePorts.Find(), new(ProcessMark.Own, false, Session: 8));
        await InsertAsync(name, "twin", "192.0.2.1", FreePorts.Find(), new(_elsewhere, false, Session: 9));
        await InsertAsync(name, Dns.GetHostName(), "192.0.2.1", FreePorts.Find(), label: null);

        await neighbours.MakeRoomAsync(CancellationToken.None).Soon();

        Assert.Equal("killed rebuilt", await DeadAsync(name));
        Assert.Equal([7], neighbours.TakeLeftSessions());
    }

    [PostgresFact]
    public async Task An_address_is_taken_while_its_row_is_renewed_or_has_a_later_generation()
    {
        (Neighbours neighbours, string name) = await NewAsync("Production", "192.0.2.1");
        await InsertAsync(name, "twin", "192.0.2.1", 11111, new(_elsewhere, false));

        Assert.False(await WhileRenewedAsync(name, IsFreeAsync(generation: 6)));

        await AgeAsync(name, "-1 minute");
        Assert.Equal((true, false), (await IsFreeAsync(generation: 6), await IsFreeAsync(generation: 4)));

        // 0.6.0 has written this by its own clock, and has then been killed.
        await AgeAsync(name, "1 day");
        Assert.True(await IsFreeAsync(generation: 6));

        Task<bool> IsFreeAsync(int generation) => neighbours.IsFreeAsync(
            SiloAddress.New(IPAddress.Parse("192.0.2.1"), 11111, generation), CancellationToken.None).Soon();
    }

    [PostgresFact]
    public async Task Development_on_a_loopback_gives_way_to_production_and_not_to_another_developer()
    {
        (Neighbours production, string name) = await NewAsync("Production", "192.0.2.1");
        (Neighbours laptop, _) = await NewAsync("Development", address: null, name);
        await InsertAsync(name, "server", "127.0.0.1", FreePorts.Find(), new(_elsewhere, GivesWay: true));

        var refusal = await WhileRenewedAsync(
            name, Assert.ThrowsAsync<StartupException>(() => laptop.MakeRoomAsync(CancellationToken.None)));
        Assert.Contains("runs on server", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("", await DeadAsync(name));

        await production.MakeRoomAsync(CancellationToken.None).Soon();
        Assert.Equal("server", await DeadAsync(name));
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

    private Task<object?> DeadAsync(string name) => AskAsync(
        shared.Server.ConnectionString,
        "SELECT coalesce(string_agg(host, ' ' ORDER BY host), '') FROM coord_silo "
        + $"WHERE cluster_id = '{name}' AND status = 6");

    private async Task<T> WhileRenewedAsync<T>(string name, Task<T> judgement)
    {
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
