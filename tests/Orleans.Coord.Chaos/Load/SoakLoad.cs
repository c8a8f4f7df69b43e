using System.Globalization;
using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Chaos.Load;

/// <summary>
/// Sessions, locks and watches come and go under names that never return. What the silos use must not grow with them.
/// </summary>
internal sealed class SoakLoad(Run run, Ensemble ensemble, TimeSpan interval) : ILoad
{
    /// <summary>So many silos are measured. They are never restarted, because that would hide a leak.</summary>
    public const int Measured = 2;

    private const double MiB = 1 << 20;

    private readonly List<ResourceHistory> _resources = [];
    private int _sessions;

    public string Summary =>
        $"{_sessions} short sessions, {string.Join(", ", _resources.Select(resource => resource.Summary))}";

    public Task PrepareAsync(CoordClient client) => client.EnsurePathAsync("/chaos/once");

    public Task RunAsync(int actor) =>
        Task.WhenAll([.. ensemble.Members.Take(Measured).Select(MeasureAsync), run.LiveAsync(VisitAsync)]);

    public Task FinishAsync(CoordClient client)
    {
        _resources.SelectMany(resource => resource.Check()).ToList().ForEach(run.Report);
        foreach (Member member in ensemble.Members.Take(Measured).Where(member => member.Starts > 1))
        {
            run.Report($"silo {member.Id} has ended, although it had no fault");
        }

        return Task.CompletedTask;
    }

    private static double Metric(string metrics, string name) => double.Parse(
        metrics.Split('\n').First(line => line.StartsWith(name + ' ', StringComparison.Ordinal)).Split(' ')[1],
        CultureInfo.InvariantCulture);

    private async Task VisitAsync(CoordClient client)
    {
        string path = $"/chaos/once/{Interlocked.Increment(ref _sessions)}";
        await using CoordHandle handle = await new CoordLock(client, path).AcquireAsync(run.Stop);
        await foreach (ZnodeData? _ in client.WatchDataAsync(path + "-never", run.Stop))
        {
            break;
        }

        await run.PaceAsync(5);
    }

    private async Task MeasureAsync(Member member)
    {
        (ResourceHistory History, Func<string, double> Sample)[] resources =
        [
            (Add("heap in MiB", 4), metrics => Metric(metrics, "coord_heap_bytes") / MiB),
            (Add("threads", 6), _ => Directory.GetDirectories($"/proc/{member.ProcessId}/task").Length),
            (Add("descriptors", 10), metrics => Metric(metrics, "open_file_descriptor_count")),
            (Add("znodes", 30), metrics => Metric(metrics, "znode_count")),
            (Add("disk in MiB", 4), _ => member.Disk.UsedBytes / MiB),
        ];
        using var timer = new PeriodicTimer(interval);
        while (await timer.WaitForNextTickAsync() && !run.Stop.IsCancellationRequested)
        {
            if (await member.GetAsync("/metrics") is (true, var metrics))
            {
                double[] samples = [.. resources.Select(resource => resource.Sample(metrics))];
                resources.Zip(samples).ToList().ForEach(pair => pair.First.History.Add(pair.Second));
                member.Keep(
                    $"--- heap, threads, descriptors, znodes, disk: {string.Join(' ', samples.Select(Math.Ceiling))}");
            }
        }

        ResourceHistory Add(string name, double noise)
        {
            _resources.Add(new ResourceHistory($"silo {member.Id}: {name}", noise));
            return _resources[^1];
        }
    }
}
