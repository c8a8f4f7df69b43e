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
        await WorksAsync("a0 b1");
        await first.CancelAsync();
        await WorksAsync("b0 b1");
        await second.CancelAsync();
        await WorksAsync("c0 c2 d1 d3");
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
            () => expected == string.Join(' ', working.Keys.Select(static key => key.Worker + key.Partition).Order()),
            $"the work is {expected}");
    }
}
