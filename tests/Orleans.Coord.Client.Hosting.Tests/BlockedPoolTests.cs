using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Takes the threads away that the whole process shares, so it runs alone.</summary>
[CollectionDefinition(nameof(BlockedPoolTests), DisableParallelization = true)]
[Collection(nameof(BlockedPoolTests))]
public sealed class BlockedPoolTests : WithOneServer
{
    [Fact]
    public async Task Tokens_that_are_linked_to_those_of_runs_are_cancelled_with_the_session()
    {
        var job = new Linking();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(job)
            .AddCoordJob<Linking>("Fixed", "* * * * * *").AddCoordJobByKey<Linking>("ByKey")
            .AddCoordClient(options =>
            {
                PatientClient.Configure(options);
                options.ConnectionString = Server.ConnectionString;
            });
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<CoordJobs>().ScheduleAsync("ByKey", "acme", "* * * * * *");
        CancellationToken[] linked = await Task.WhenAll(job.Fixed.Task, job.ByKey.Task).Soon();
        CoordClient client = host.Services.GetRequiredService<CoordDataSource>().Current;

        ThreadPool.GetMinThreads(out int workers, out _);
        ThreadPool.GetMaxThreads(out int most, out int ports);
        var release = new TaskCompletionSource();
        ThreadPool.SetMaxThreads(workers, ports);
        ValueTask closing;
        try
        {
            for (int i = 0; i < 4 * workers; i++)
            {
                ThreadPool.UnsafeQueueUserWorkItem(_ => SpinWait.SpinUntil(() => release.Task.IsCompleted), null);
            }

            closing = client.DisposeAsync();
            Assert.All(linked, static token => Assert.True(token.WaitHandle.WaitOne(Eventually.Patience)));
        }
        finally
        {
            release.SetResult();
            ThreadPool.SetMaxThreads(most, ports);
        }

        await closing;
    }

    private sealed class Linking : ICoordJob
    {
        public TaskCompletionSource<CancellationToken> Fixed { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<CancellationToken> ByKey { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
        {
            CancellationToken linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken).Token;
            (run.Key is null ? Fixed : ByKey).TrySetResult(linked);
            return Task.Delay(Timeout.Infinite, linked);
        }
    }
}
