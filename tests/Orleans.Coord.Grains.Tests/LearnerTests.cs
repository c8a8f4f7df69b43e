using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Links;
using Orleans.TestingHost;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Observers that come and go with their silos.</summary>
public sealed class LearnerTests : IAsyncLifetime
{
    private readonly Dictionary<byte, (TestMember Member, InProcessSiloHandle Silo)> _silos = [];
    private InProcessTestCluster? _cluster;
    private LocalReplicas? _next;

    private TestMember Voter => _silos[1].Member;

    public async Task InitializeAsync()
    {
        var builder = new InProcessTestClusterBuilder(1);
        builder.ConfigureSilo((_, silo) => silo.AddCoordGrains(_next!));
        var voter = new TestMember(1, voters: 1);
        _next = voter.Replicas;
        _cluster = builder.Build();
        await _cluster.DeployAsync();
        Join(voter, _cluster.Silos.Single());
        await voter.ServeAsync();
    }

    public async Task DisposeAsync()
    {
        foreach ((TestMember member, _) in _silos.Values)
        {
            await member.DisposeAsync();
        }

        await _cluster!.DisposeAsync();
    }

    [Fact]
    public async Task A_silo_that_joins_brings_one_that_serves_and_that_keeps_its_place_while_the_silo_is_away()
    {
        await using Roster roster = Watch(longestAbsence: null);
        await using CoordClient writer = await ConnectAsync(Voter);
        await writer.CreateAsync("/before", default);
        TestMember joined = await StartAsync(2);
        await AssertSeesAsync(joined, "/before");
        string folder = await StopAsync(2);
        await writer.CreateAsync("/meanwhile", default);
        Assert.Equal("1, observer 2", await MembersAsync());
        joined = await StartAsync(2, folder);
        await AssertSeesAsync(joined, "/meanwhile");
        TestMember third = await StartAsync(3);
        await AssertSeesAsync(third, "/meanwhile");
        Assert.Equal("1, observer 2, observer 3", await MembersAsync());
    }

    [Fact]
    public async Task One_whose_silo_is_away_for_too_long_is_removed_and_the_others_stay()
    {
        await using Roster roster = Watch(TimeSpan.FromSeconds(1));
        await StartAsync(2);
        await StartAsync(3);
        string folder = await StopAsync(2);
        Directory.Delete(folder, recursive: true);
        await UntilAsync("1, observer 3");
        await using CoordClient client = await ConnectAsync(Voter);
        await client.CreateAsync("/after", default);
        await AssertSeesAsync(_silos[3].Member, "/after");
    }

    [Fact]
    public async Task One_whose_address_is_taken_keeps_no_other_one_out()
    {
        await using Roster roster = Watch(longestAbsence: null);
        await using CoordClient writer = await ConnectAsync(Voter);
        await writer.CreateAsync("/there", default);
        await UntilAsync("1, observer 9", () => Voter.Replica.AskAsync(replica => replica.ChangeMembers(new(
            "server.9=10.0.0.9:1002:2002:observer;10.0.0.9:3002", null, null, replica.Machine.Ensemble.Version))));
        await StartAsync(new TestMember(2, voters: 1, address: "10.0.0.9"));
        await AssertSeesAsync(await StartAsync(3), "/there");
        Assert.Equal("1, observer 3, observer 9", await MembersAsync());
    }

    [Fact]
    public async Task Silos_without_a_port_for_clients_are_added_and_may_swap_their_addresses()
    {
        static string Line(int id, int host) => $"server.{id}=10.0.0.{host}:1000:2000:observer";
        int[] hosts = [2, 3];
        await StartAsync(new TestMember(2, voters: 1, change: one => one with { Describe = () => Line(2, hosts[0]) }));
        await StartAsync(new TestMember(3, voters: 1, change: one => one with { Describe = () => Line(3, hosts[1]) }));
        for (int round = 0; round < 2; round++, Array.Reverse(hosts))
        {
            await using Roster roster = Watch(longestAbsence: null);
            await Eventually.TrueAsync(
                () => Voter.Replica.AskAsync(replica => replica.Machine.Ensemble.Members.Skip(1).Select(m => $"{m}")
                    .SequenceEqual([Line(2, hosts[0]), Line(3, hosts[1])])),
                "the list has their addresses");
        }
    }

    [Fact]
    public async Task Members_of_another_group_are_not_added_and_refuse_the_messages_of_this_one()
    {
        await using Roster roster = Watch(longestAbsence: null);
        await StartAsync(new TestMember(2, voters: 1, change: static one => one with { Founders = "1,2" }));
        await StartAsync(new TestMember(3, voters: 1, change: static one => one with { ExpectedFounders = [new(2)] }));
        await StartAsync(
            new TestMember(4, voters: 1, change: static one => one with { ExpectedFounders = [new(1), new(5)] }));
        await Eventually.TrueAsync(async () => (await MembersAsync()).Contains('4'), "silo 4 is added");
        Assert.Equal("1, observer 4", await MembersAsync());

        RequestContext.Set(ReplicaGrain.FoundersKey, "1");
        IGrainFactory grains = _silos[1].Silo.ServiceProvider.GetRequiredService<IGrainFactory>();
        foreach (int id in (int[])[2, 3])
        {
            IReplicaGrain stray = grains.GetGrain<IReplicaGrain>(id);
            Exception? refusal = null;
            await Eventually.TrueAsync(
                async () => (refusal = await Record.ExceptionAsync(() => stray.ReceiveAsync(1, 1, 1, [])))
                    is not TimeoutException,
                "an answer");
            Assert.Contains("began with the voters 1,", refusal?.Message, StringComparison.Ordinal);
        }
    }

    private Roster Watch(TimeSpan? longestAbsence) => Roster.Start(
        _silos[1].Silo.ServiceProvider, Voter.Replica, Voter.Voters, longestAbsence, NullLoggerFactory.Instance);

    private async Task<TestMember> StartAsync(byte id, string? folder = null)
    {
        var member = new TestMember(id, voters: 1, folder);
        await StartAsync(member);
        await member.ServeAsync();
        return member;
    }

    private async Task StartAsync(TestMember member)
    {
        _next = member.Replicas;
        Join(member, await _cluster!.StartAdditionalSiloAsync());
    }

    private void Join(TestMember member, InProcessSiloHandle silo)
    {
        _silos.Add(member.Id.Value, (member, silo));
        member.Join(silo.ServiceProvider);
    }

    private async Task<string> StopAsync(byte id)
    {
        _silos.Remove(id, out (TestMember Member, InProcessSiloHandle Silo) stopped);
        string folder = await stopped.Member.StopAndKeepAsync();
        await _cluster!.StopSiloAsync(stopped.Silo);
        return folder;
    }

    private Task<string> MembersAsync() => Voter.Replica.AskAsync(replica => string.Join(
        ", ", replica.Machine.Ensemble.Members.Select(m => (m.IsObserver ? "observer " : "") + $"{m.Id}")));

    private Task UntilAsync(string members, Func<Task>? act = null) => Eventually.TrueAsync(
        async () =>
        {
            await (act?.Invoke() ?? Task.CompletedTask);
            return await MembersAsync() == members;
        },
        $"the members are {members}");

    private static Task<CoordClient> ConnectAsync(TestMember member) =>
        TestGrid.ConnectAsync(member.ClientEndPoint.ToString());

    private static async Task AssertSeesAsync(TestMember member, string path)
    {
        await using CoordClient client = await ConnectAsync(member);
        await client.SyncAsync(path);
        Assert.NotNull(await client.ExistsAsync(path));
    }
}
