using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains;
using Orleans.Coord.Server;
using Orleans.TestingHost;

namespace Application.Tests;

/// <summary>A silo that has the replica talks to it without a grain.</summary>
public sealed class OwnReplicaTests
{
    private int _sessionCalls;

    [Fact]
    public async Task A_members_sessions_call_no_grain_and_have_no_rights_of_the_key()
    {
        await using var cluster = new OwnCluster();
        IHost member = await cluster.StartAsync(silo => CountSessionCalls(silo.UseCoordCluster(cluster.Member)));
        CoordClient registered = await member.Services.GetRequiredService<CoordDataSource>().GetAsync();
        await using CoordClient made = member.Services.GetRequiredService<IGrainFactory>().NewCoordClient();

        await RequireNoRightsAsync(registered, "/registered");
        await RequireNoRightsAsync(made, "/made");
        CoordException refusal = await Assert.ThrowsAnyAsync<CoordException>(
            () => registered.CreateAsync("/zookeeper/orleans/mine"));
        Assert.Equal(CoordErrorCode.NoAuth, refusal.Code);
        Assert.Equal(0, _sessionCalls);
    }

    [Fact]
    public async Task A_silo_calls_the_session_grain_only_until_it_owns_the_log()
    {
        await using var cluster = new StoreCluster(new SharedStore()) { Silo = CountSessionCalls };
        InProcessSiloHandle first = await cluster.StartAsync();
        await cluster.OwnerAsync();
        await RequireNoRightsAsync(await StoreCluster.SourceOf(first).GetAsync(), "/owner");
        Assert.Equal(0, _sessionCalls);

        InProcessSiloHandle second = await cluster.StartAsync();
        CoordHandle held = await StoreCluster.SourceOf(second).CreateLock("/held").AcquireAsync().Soon();
        CoordClient session = await StoreCluster.SourceOf(second).GetAsync();
        await RequireNoRightsAsync(session, "/other");
        Assert.NotEqual(0, _sessionCalls);

        await cluster.StopAsync(first);
        await cluster.OwnerAsync();
        await session.SyncAsync("/").Soon();
        int before = _sessionCalls;
        for (int i = 0; i < 50; i++)
        {
            await held.CreateGuardedTransaction().Create($"/guarded-{i}").CommitAsync().Soon();
        }

        // The last calls of the old connection may come late.
        Assert.InRange(_sessionCalls - before, 0, 10);
    }

    [Fact]
    public async Task A_holder_is_told_while_the_turn_that_its_request_has_begun_hangs()
    {
        await using var cluster = new OwnCluster();
        IHost member = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member).Services
            .AddCoordGrainClient(static options => options.SessionTimeout = TimeSpan.FromSeconds(10)));
        var source = member.Services.GetRequiredService<CoordDataSource>();
        CancellationToken lost = (await source.CreateLock("/held").AcquireAsync().Soon()).HandleLostToken;
        CoordClient client = await source.GetAsync();
        object mailbox = member.Services.GetRequiredService<LocalReplicas>().Own.Frontend;
        var hangs = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var diskAnswers = new TaskCompletionSource();
        try
        {
            while (!hangs.Task.IsCompleted)
            {
                // The silo sets this hook too, soon after its start.
                mailbox.GetType().GetProperty("AfterTurn")!.SetValue(mailbox, (Action<object>)HangOnThePool);
                await Task.WhenAny(client.ExistsAsync("/"), hangs.Task).Soon();
            }

            await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(TimeSpan.FromMinutes(1), lost));
        }
        finally
        {
            diskAnswers.SetResult();
        }

        // A session's writer runs on the pool.
        void HangOnThePool(object replica)
        {
            if (Thread.CurrentThread.IsThreadPoolThread && hangs.TrySetResult())
            {
                diskAnswers.Task.Wait();
            }
        }
    }

    [Fact]
    public async Task A_member_and_a_further_silo_with_sessions_stop_without_an_error_in_the_log()
    {
        using var log = new CollectedLog();
        await using var cluster = new OwnCluster();
        IHost[] silos = [await StartAsync(cluster.Member), await StartAsync(cluster.Further)];
        foreach (IHost silo in Enumerable.Reverse(silos))
        {
            await silo.Services.GetRequiredService<CoordDataSource>().CreateLock($"/{Guid.NewGuid()}").AcquireAsync();
            await cluster.StopAsync(silo).Soon();
        }

        // The session that shows a silo's presence lasts four seconds, and a busy machine can starve it at any time.
        Assert.DoesNotContain(
            log.Entries.Where(static one => one.Level >= LogLevel.Error).Select(static one => one.Text),
            static text => !text.Contains("no heartbeat was answered", StringComparison.Ordinal));

        Task<IHost> StartAsync(Action<CoordClusterOptions> role) =>
            cluster.StartAsync(silo => silo.UseCoordCluster(role).Services.AddSingleton<ILoggerFactory>(log));
    }

    private static async Task RequireNoRightsAsync(CoordClient session, string path)
    {
        await session.CreateAsync(path, acl: [new Acl(Permissions.All, "ip", "127.0.0.1")]).Soon();
        CoordException refusal = await Assert.ThrowsAnyAsync<CoordException>(() => session.GetAsync(path));
        Assert.Equal(CoordErrorCode.NoAuth, refusal.Code);
    }

    private void CountSessionCalls(ISiloBuilder silo) => silo.AddOutgoingGrainCallFilter(context =>
    {
        Interlocked.Add(ref _sessionCalls, $"{context.TargetId.Type}" == "coord.session" ? 1 : 0);
        return context.Invoke();
    });
}
