using System.Net;
using Orleans.TestingHost;
using static Application.Tests.StoreCluster;
using static Application.Tests.StoreClusterTests;

namespace Application.Tests;

/// <summary>Fencing tokens rise although the store goes back to a backup, or loses everything.</summary>
public sealed class LostWritesTests
{
    private readonly SharedStore _store = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Nobody_serves_until_all_silos_have_stopped_and_then_tokens_rise(bool isEmptied)
    {
        await using var cluster = new StoreCluster(_store);
        InProcessSiloHandle first = await cluster.StartAsync();
        await (await SourceOf(first).GetAsync()).CreateAsync("/kept").Soon();
        Dictionary<string, (BinaryData?, string)> backup = isEmptied ? [] : _store.Rows;
        InProcessSiloHandle second = await cluster.StartAsync();
        long token = 0;
        for (int i = 0; i < 20; i++)
        {
            token = await NextTokenAsync(second);
        }

        _store.Rows = backup;
        await SaysAsync(first, "has lost writes");
        await SaysAsync(second, "has lost writes");

        // The head names a silo that is gone. In the end, no silo that has seen the lost writes runs any more.
        await cluster.StopAsync(first);
        InProcessSiloHandle third = await cluster.StartAsync();
        await SaysAsync(third, "has lost writes");
        await cluster.StopAsync(second);
        InProcessSiloHandle fourth = await cluster.StartAsync();
        await SaysAsync(fourth, "has lost writes");

        await cluster.StopAsync(third);
        await cluster.StopAsync(fourth);
        InProcessSiloHandle anew = await cluster.StartAsync();
        Assert.True(await NextTokenAsync(anew) > token);
        Assert.Equal(isEmptied, await (await SourceOf(anew).GetAsync()).ExistsAsync("/kept") is null);
    }

    [Fact]
    public async Task A_client_whose_grant_is_lost_learns_that_its_session_has_expired_also_from_a_later_owner()
    {
        int port = OwnCluster.FreePort();
        await using var cluster = new StoreCluster(_store) { Coord = coord => coord.ClientPort = port };
        var options = new CoordClientOptions { ConnectionString = $"{await ServingAsync(await cluster.StartAsync())}" };
        Patient(options);
        await using CoordClient innocent = await CoordClient.ConnectAsync(options);
        await innocent.CreateAsync("/kept", mode: CreateMode.Ephemeral);
        await using CoordClient holder = await CoordClient.ConnectAsync(options);
        Dictionary<string, (BinaryData?, string)> backup = _store.Rows;
        await holder.CreateAsync("/lost", mode: CreateMode.Ephemeral);
        await cluster.StopAsync(cluster.Silos[0]);

        _store.Rows = backup;
        cluster.Coord = static _ => { };
        await ServingAsync(await cluster.StartAsync());
        await cluster.StopAsync(cluster.Silos[0]);
        cluster.Coord = coord => coord.ClientPort = port;
        await ServingAsync(await cluster.StartAsync());

        await Eventually.TrueAsync(() => holder.State == SessionState.Expired, "the holder's session expires");
        Assert.Equal(innocent.SessionId, (await innocent.GetAsync("/kept").Soon()).Stat.EphemeralOwner);
    }
}

/// <summary>The start of a log, and a start after all silos have stopped.</summary>
public sealed class ColdStartTests
{
    private readonly SharedStore _store = new();

    [Fact]
    public async Task Only_a_cold_start_raises_the_zxid_and_it_keeps_the_sessions()
    {
        await using var cluster = new StoreCluster(_store) { Coord = static coord => coord.ClientPort = 0 };
        long clock = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000;
        InProcessSiloHandle first = await cluster.StartAsync();
        long token = await NextTokenAsync(first);
        Assert.True(token > clock);

        InProcessSiloHandle second = await cluster.StartAsync();
        IPEndPoint port = (await ServingAsync(second))!;
        var options = new CoordClientOptions { ConnectionString = $"{port}" };
        Patient(options);
        await using CoordClient worker = await CoordClient.ConnectAsync(options);
        await worker.CreateAsync("/held", mode: CreateMode.Ephemeral);
        await cluster.StopAsync(first);
        Assert.InRange(await NextTokenAsync(second), token + 1, token + 100);

        await cluster.StopAsync(second);
        clock = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000;
        InProcessSiloHandle third = await cluster.StartAsync();
        Assert.True(await NextTokenAsync(third) > clock);
        CoordClient client = await SourceOf(third).GetAsync();
        Assert.Equal(worker.SessionId, (await client.GetAsync("/held")).Stat.EphemeralOwner);
    }

    [Fact]
    public async Task Two_founders_whose_inserts_meet_make_one_head()
    {
        // Each first insert of a shared key waits for the other founder's.
        var meeting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int inserts = 0;
        _store.DuringInsert = key =>
        {
            bool isShared = !key.Contains("/check-", StringComparison.Ordinal);
            _ = isShared && Interlocked.Increment(ref inserts) == 2 && meeting.TrySetResult();
            return isShared ? meeting.Task : Task.CompletedTask;
        };
        await using var blue = new StoreCluster(_store);
        await using var green = new StoreCluster(_store, "green");
        InProcessSiloHandle[] silos = await Task.WhenAll(blue.StartAsync(), green.StartAsync());

        await Eventually.TrueAsync(
            () => _store.Doubled.ContainsKey("coord-log/shop/head")
                || Array.Exists(silos, silo => HealthOf(silo).Description!.Contains("the same ServiceId")),
            "one waits for the other");
        Assert.NotEmpty(_store.Doubled);
        Assert.DoesNotContain("coord-log/shop/head", _store.Doubled.Keys);
        await (await Task.WhenAny(silos.Select(ServingAsync)));
    }
}
