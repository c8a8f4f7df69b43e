using System.Collections.Concurrent;

namespace Orleans.Coord.Recipes.Tests;

public sealed class PartitionChangeTests : WithOneServer
{
    [Fact]
    public async Task Workers_with_another_number_of_partitions_begin_when_the_old_ones_have_left()
    {
        var working = new ConcurrentDictionary<(string Worker, int Partition), int>();
        using CancellationTokenSource first = new(), second = new(), rest = new();
        Task[] old = [await StartAsync("a", 2, 1, first.Token), await StartAsync("b", 2, 2, second.Token)];
        Task[] next = [await StartAsync("c", 4, 3, rest.Token), await StartAsync("d", 4, 4, rest.Token)];
        await WorksAsync("ab");
        await first.CancelAsync();
        await WorksAsync("bb");
        await second.CancelAsync();
        await WorksAsync("ccdd");
        await rest.CancelAsync();
        foreach (Task worker in old.Concat(next))
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker.Soon());
        }

        async Task<Task> StartAsync(string name, int partitions, int workers, CancellationToken stop)
        {
            Task run = new CoordPartitioner(Source, "/p", partitions).RunAsync(name, WorkAsync, stop);
            await ChildrenAsync("/p/workers", workers);
            return run;

            async Task WorkAsync(int partition, CoordHandle handle, CancellationToken lost)
            {
                working[(name, partition)] = partitions;
                Assert.All(working.Values, number => Assert.Equal(partitions, number));
                await Task.Delay(Timeout.Infinite, lost).ContinueWith(
                    _ => working.TryRemove((name, partition), out int _), TaskScheduler.Default);
            }
        }

        Task WorksAsync(string expected) => Eventually.TrueAsync(
            () => expected == string.Concat(working.Keys.Select(static key => key.Worker).Order()),
            $"the work is {expected}");
    }

    [Fact]
    public async Task A_worker_that_divides_by_the_remainder_does_all_the_work_until_it_leaves()
    {
        // Such a worker tells only its number, and counts only the workers that tell the same.
        CoordGroup workers = Source.CreateGroup("/p/workers");
        CoordHandle old = await workers.JoinAsync("old", Bytes("4"));
        int begun = 0;
        using var stop = new CancellationTokenSource();
        Task run = new CoordPartitioner(Source, "/p", 4).RunAsync(
            "new",
            (_, _, lost) =>
            {
                Interlocked.Increment(ref begun);
                return Task.Delay(Timeout.Infinite, lost);
            },
            stop.Token);
        await ChildrenAsync("/p/workers", 2);
        Assert.NotEqual("4", Text((await workers.GetMembersAsync())[0].Data));
        Assert.Equal(0, begun);
        await old.DisposeAsync();
        await ChildrenAsync("/p/locks", 4);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run.Soon());
    }
}
