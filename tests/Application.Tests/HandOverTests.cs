using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client.Hosting;

namespace Application.Tests;

/// <summary>A leader service whose session runs through its host's silo.</summary>
public sealed class HandOverTests
{
    [Theory]
    [InlineData("member")]
    [InlineData("further")]
    public async Task A_leader_service_that_was_added_before_the_silo_resigns_before_it_stops(string kind)
    {
        await using var cluster = new OwnCluster();
        IHost? member = kind == "member" ? null : await StartMemberAsync();
        IHost host = await cluster.StartAsync(silo => silo
            .UseCoordCluster(member is null ? cluster.Member : cluster.Further).Services
            .AddCoordJob<CountingJob>("CountingJob", "* * * * * *")
            .Insert(0, ServiceDescriptor.Singleton<IHostedService, Leader>()));
        await Eventually.TrueAsync(async () => await LeaderAsync(host, "/leader") is not null, "the service leads");

        await cluster.StopAsync(host).Soon();
        Assert.DoesNotContain(cluster.Log.Lines, static line => line.Level >= LogLevel.Error);
        member ??= await StartMemberAsync();
        Assert.Null(await LeaderAsync(member, "/leader"));
        Assert.Null(await LeaderAsync(member, "/scheduled-jobs/CountingJob/runners"));

        Task<IHost> StartMemberAsync() => cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member));
    }

    private static Task<LockContender?> LeaderAsync(IHost host, string path) =>
        host.Services.GetRequiredService<CoordDataSource>().CreateElection(path, "").GetLeaderAsync();

    private sealed class Leader(CoordDataSource source) : LeaderBackgroundService(source, "/leader")
    {
        protected override Task LeadAsync(CoordHandle leadership, CancellationToken lost) =>
            Task.Delay(Timeout.Infinite, lost);
    }
}
