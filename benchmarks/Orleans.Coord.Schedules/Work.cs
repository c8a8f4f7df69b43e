using System.Collections.Concurrent;
using Orleans.Coord.Client.Hosting;
using Quartz;

namespace Orleans.Coord.Schedules;

/// <summary>The job of all three schedulers. It only notes that its key has run.</summary>
public sealed class Work : ICoordJob, IJob
{
    private static readonly ConcurrentDictionary<string, bool> _ran = [];
    private static readonly TaskCompletionSource _all = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private static int _left;

    /// <summary>Completes when so many different keys have run.</summary>
    public static Task Expect(int keys)
    {
        _left = keys;
        return _all.Task;
    }

    /// <summary>Hangfire calls this.</summary>
    public static void Run(string key)
    {
        if (_ran.TryAdd(key, true) && Interlocked.Decrement(ref _left) == 0)
        {
            _all.SetResult();
        }
    }

    Task ICoordJob.RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Run(run.Key!);
        return Task.CompletedTask;
    }

    ValueTask IJob.Execute(IJobExecutionContext context, CancellationToken cancellationToken)
    {
        Run(context.JobDetail.Key.Name);
        return default;
    }
}
