using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Sessions;
using Orleans.Runtime;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Sessions as grains. The third member of the grid gives local sessions.</summary>
public sealed class ClientSessionGrainTests(ClientSessionGrainTests.Fixture fixture)
    : IClassFixture<ClientSessionGrainTests.Fixture>
{
    private const int WithLocalSessions = 2;

    private readonly TestGrid _grid = fixture.Grid;

    [Fact]
    public async Task Every_silo_tells_who_has_a_session_and_only_administrators_learn_its_identities()
    {
        await using CoordClient client = await ConnectAsync(0, CoordAuth.Digest("ann", "secret"));
        await client.SyncAsync("/");
        foreach (IGrainFactory grains in Enumerable.Range(0, 3).Select(GrainsOf).Append(_grid.Client))
        {
            IClientSessionGrain session = grains.GetSession(client.SessionId);
            SessionDescription? seen = await session.DescribeAsync();
            Assert.Equal((client.SessionId, client.SessionTimeout, false), (seen!.Id, seen.Timeout, seen.IsLocal));
            Assert.Equal(1, seen.Connection!.Member);
            Assert.Contains("127.0.0.1", seen.Connection.Address, StringComparison.Ordinal);
            Assert.Null(seen.Connection.Identities);
            Assert.Equal(
                [new Acl(Permissions.None, "digest", "ann")],
                (await AsAsync("super", session.DescribeAsync))!.Connection!.Identities!);
        }
    }

    [Fact]
    public async Task A_session_through_grains_has_no_address()
    {
        await using CoordClient client = GrainsOf(1).NewCoordClient(TestGrid.Patient);
        await client.SyncAsync("/");
        SessionDescription? seen = await _grid.Client.GetSession(client.SessionId).DescribeAsync();
        Assert.Equal(new SessionConnection(2, null, null), seen!.Connection);
    }

    [Fact]
    public async Task A_caller_sees_only_the_ephemerals_that_it_may_read()
    {
        await using CoordClient client = await ConnectAsync(1, CoordAuth.Digest("ann", "secret"));
        // More than one turn lists.
        string[] open = [.. Enumerable.Range(1000, 1500).Select(static number => $"/seen-{number}")];
        await Task.WhenAll(open.Select(path => client.CreateAsync(path, mode: CreateMode.Ephemeral)));
        await client.CreateAsync("/unseen", mode: CreateMode.Ephemeral, acl: [new Acl(Permissions.All, "auth", "")]);
        Stat? stat = await client.ExistsAsync("/unseen");
        IClientSessionGrain session = _grid.Client.GetSession(stat!.Value.EphemeralOwner);

        Assert.Equal(open, await session.GetEphemeralsAsync());
        Assert.Equal(open, await AsAsync("bob", () => session.GetEphemeralsAsync()));
        Assert.Equal(open.Append("/unseen"), await AsAsync("ann", () => session.GetEphemeralsAsync()));
        Assert.Equal(open.Append("/unseen"), await AsAsync("super", () => session.GetEphemeralsAsync()));
        Assert.Equal(7, (await session.GetEphemeralsAsync(limit: 7)).Length);
        Assert.Equal(CoordErrorCode.BadArguments, await CodeOf(() => session.GetEphemeralsAsync(limit: 0)));
    }

    [Fact]
    public async Task Only_an_administrator_ends_a_session_and_then_its_ephemerals_are_gone()
    {
        await using CoordClient client = await ConnectAsync(0, CoordAuth.Digest("ann", "secret"));
        await client.CreateAsync("/held", mode: CreateMode.Ephemeral);
        IClientSessionGrain session = GrainsOf(1).GetSession(client.SessionId);
        Task ended = _grid.Client.GetSession(client.SessionId).WaitForEndAsync();

        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(session.EndAsync));
        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(() => AsAsync("ann", session.EndAsync)));
        Assert.False(await session.HasEndedAsync(TimeSpan.FromMilliseconds(200)));
        Assert.False(ended.IsCompleted);

        Assert.True(await AsAsync("super", session.EndAsync));
        Assert.Null(await _grid.Client.GetGrain<IZnodeGrain>("/held").ExistsAsync());
        await ended.Soon();
        Assert.Null(await session.DescribeAsync());
        Assert.False(await AsAsync("super", session.EndAsync));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0x0200_0000_0000_0001)]
    [InlineData(-5)]
    public async Task An_id_that_was_never_given_has_ended(long id)
    {
        IClientSessionGrain session = _grid.Client.GetSession(id);
        Assert.Null(await session.DescribeAsync());
        Assert.Empty(await session.GetEphemeralsAsync());
        await session.WaitForEndAsync().Soon();
        Assert.False(await AsAsync("super", session.EndAsync));
        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(session.EndAsync));
    }

    [Fact]
    public async Task A_local_session_is_found_and_ended_from_another_silo()
    {
        await using CoordClient client = await ConnectAsync(WithLocalSessions);
        IClientSessionGrain session = GrainsOf(0).GetSession(client.SessionId);
        SessionDescription? seen = await session.DescribeAsync();
        Assert.Equal((true, 3, client.SessionTimeout), (seen!.IsLocal, seen.Connection!.Member, seen.Timeout));
        Assert.False(await session.HasEndedAsync());
        Task[] ended = [.. Enumerable.Range(0, 3).Select(i => GrainsOf(i).GetSession(seen.Id).WaitForEndAsync())];

        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(session.EndAsync));
        Assert.DoesNotContain(ended, static task => task.IsCompleted);
        Assert.True(await AsAsync("super", session.EndAsync));
        await Task.WhenAll(ended).Soon();
        Assert.Null(await _grid.Members[WithLocalSessions].Replica.AskAsync(one => one.LocalSessionRemaining(seen.Id)));
    }

    [Fact]
    public async Task A_local_session_that_enters_the_log_has_not_ended()
    {
        await using CoordClient client = await ConnectAsync(WithLocalSessions);
        IClientSessionGrain session = GrainsOf(0).GetSession(client.SessionId);
        Task ended = session.WaitForEndAsync();
        await client.CreateAsync("/upgraded");
        Assert.False((await session.DescribeAsync())!.IsLocal);
        Assert.False(await session.HasEndedAsync(TimeSpan.FromSeconds(1)));
        Assert.False(ended.IsCompleted);
        await client.DisposeAsync();
        await ended.Soon();
    }

    [Fact]
    public async Task Waiting_ends_with_its_token_or_with_a_refusal()
    {
        await using CoordClient client = await ConnectAsync(0);
        IClientSessionGrain session = _grid.Client.GetSession(client.SessionId);
        using var stop = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => session.WaitForEndAsync(stop.Token).Soon());

        ZnodeException refusal = await Assert.ThrowsAsync<ZnodeException>(
            () => _grid.Client.GetSession("orders", client.SessionId).WaitForEndAsync().Soon());
        Assert.Contains("carries no namespaces", refusal.Message, StringComparison.Ordinal);

        CallerCredentials.Set(new CallerCredential("unknown", []));
        Assert.Equal(CoordErrorCode.AuthFailed, await CodeOf(() => session.WaitForEndAsync().Soon()));
    }

    [Fact]
    public async Task Clients_cannot_ask_a_member_for_identities_themselves()
    {
        string silo = _grid.Silo(0).GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString();
        await Assert.ThrowsAsync<ReplicaRefusedException>(
            () => _grid.Client.GetGrain<IMemberSessionsGrain>(silo).LookAsync(null, 1));
    }

    [Fact]
    public async Task Waiting_outlasts_the_leader_and_the_silo_that_it_began_on()
    {
        var grid = new TestGrid();
        await grid.InitializeAsync();
        try
        {
            await using CoordClient client = await ConnectAsync(
                string.Join(',', grid.Members.Select(static member => member.ClientEndPoint)));
            await client.CreateAsync("/held", mode: CreateMode.Ephemeral);
            IClientSessionGrain session = grid.Client.GetSession(client.SessionId);
            // An Orleans client spreads these over all silos.
            Task[] ended = [.. Enumerable.Range(0, 12).Select(_ => session.WaitForEndAsync())];
            int leader = await grid.Members[0].Replica.AskAsync(static replica => replica.Raft.Leader.Value);
            await grid.StopAsync(SiloOf(grid, leader).GetRequiredService<ILocalSiloDetails>().SiloAddress);

            await client.SetAsync("/held", "still"u8.ToArray());
            Assert.DoesNotContain(ended, static task => task.IsCompleted);
            await client.DisposeAsync();
            await Task.WhenAll(ended).Soon();
        }
        finally
        {
            await grid.DisposeAsync();
        }
    }

    private static IServiceProvider SiloOf(TestGrid grid, int member) => Enumerable.Range(0, 3).Select(grid.Silo)
        .Single(silo => silo.GetRequiredService<LocalReplicas>().OwnId.Value == member);

    private static async Task<T> AsAsync<T>(string user, Func<Task<T>> call)
    {
        CallerCredentials.Set(CallerCredential.Digest(user, "secret"));
        return await call();
    }

    private static async Task<CoordErrorCode> CodeOf(Func<Task> call) =>
        (await Assert.ThrowsAsync<ZnodeException>(call)).Code;

    private IGrainFactory GrainsOf(int number) => SiloOf(_grid, number + 1).GetRequiredService<IGrainFactory>();

    private Task<CoordClient> ConnectAsync(int number, CoordAuth? login = null) =>
        ConnectAsync(_grid.Members[number].ClientEndPoint.ToString(), login);

    private static Task<CoordClient> ConnectAsync(string servers, CoordAuth? login = null)
    {
        CoordClientOptions options = TestGrid.Patient;
        (options.ConnectionString, options.SessionTimeout) = (servers, TimeSpan.FromSeconds(37));
        if (login is not null)
        {
            options.Auth.Add(login);
        }

        return CoordClient.ConnectAsync(options);
    }

    /// <summary>A grid with a super user.</summary>
    public sealed class Fixture : IAsyncLifetime
    {
        internal TestGrid Grid { get; } = new()
        {
            Configure = static settings => settings with
            {
                SuperDigest = Tree.CallerIdentities.DigestId("super:secret"),
                LocalSessions = settings.ReplicaId == WithLocalSessions + 1,
                LocalSessionsUpgrading = settings.ReplicaId == WithLocalSessions + 1,
            },
        };

        public ValueTask InitializeAsync() => Grid.InitializeAsync();

        public ValueTask DisposeAsync() => Grid.DisposeAsync();
    }
}
