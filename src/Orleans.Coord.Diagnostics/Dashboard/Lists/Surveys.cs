using System.Collections.Concurrent;
using System.Diagnostics;

namespace Orleans.Coord.Diagnostics;

/// <summary>What a survey has found, and when it began.</summary>
internal sealed record Survey<T>(T Found, long Timestamp)
{
    /// <summary>How old it is.</summary>
    public TimeSpan Age => Stopwatch.GetElapsedTime(Timestamp);
}

/// <summary>
/// Bounds what open pages cost the servers. A survey reads many znodes, such as all keys of a job. All pages of one
/// caller share its result, and keep it for a time that grows with its cost.
/// </summary>
internal sealed class Surveys
{
    private const double ZnodesPerSecond = 2000;

    // A page asks every two seconds, so a shorter time would save nothing.
    private static readonly TimeSpan _shortest = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _longest = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<(object? Caller, string Name), object> _kept = new();

    /// <summary>The result that is kept under a name, or else a new one.</summary>
    /// <param name="tree">The tree, which only this survey may use.</param>
    /// <param name="name">Tells surveys apart.</param>
    /// <param name="read">Takes the survey.</param>
    public async Task<Survey<T>> TakeAsync<T>(TreeAccess tree, string name, Func<TreeAccess, Task<T>> read)
    {
        while (true)
        {
            var mine = new TaskCompletionSource<Survey<T>?>(TaskCreationOptions.RunContinuationsAsynchronously);
            var kept = (Task<Survey<T>?>)_kept.GetOrAdd((tree.Caller, name), mine.Task);
            if (kept != mine.Task)
            {
                // It is null if that survey has failed, perhaps only because its own page was closed.
                if (await kept is { } shared)
                {
                    return shared;
                }

                continue;
            }

            Survey<T>? survey = null;
            try
            {
                long began = Stopwatch.GetTimestamp();
                return survey = new(await read(tree), began);
            }
            finally
            {
                _ = DropAsync(new((tree.Caller, name), kept), survey is null ? 0 : tree.Cost);
                mine.SetResult(survey);
            }
        }
    }

    /// <summary>Drops all results, so that whoever has changed something sees that change.</summary>
    public void Clear() => _kept.Clear();

    private async Task DropAsync(KeyValuePair<(object?, string), object> entry, int cost)
    {
        var time = TimeSpan.FromSeconds(cost / ZnodesPerSecond);
        await Task.Delay(time < _shortest ? TimeSpan.Zero : time < _longest ? time : _longest);
        _kept.TryRemove(entry);
    }
}
