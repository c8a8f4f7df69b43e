namespace Orleans.Coord.Client.Hosting;

/// <summary>A key of a job, with its state.</summary>
internal sealed record KeyState(string Key, JobState State);

/// <summary>How the keys of a job get on. That says whether one that waits for a place is late.</summary>
/// <param name="Moves">Whether keys are running, and places can be expected to come free.</param>
/// <param name="Blockers">The keys that are running, the oldest run first, if all of them seem to hang.</param>
internal sealed record JobLine(bool Moves, IReadOnlyList<string> Blockers)
{
    private const int MaxNamed = 20;

    // A run seems to hang after this time, or after twice the time that it is known to need.
    private static readonly TimeSpan LeastPatience = TimeSpan.FromMinutes(1);

    /// <summary>Names the blockers and the cure, as a part of a sentence.</summary>
    public string Blockage =>
        $"the runs of {WorkKeys.Listed(Blockers, MaxNamed)} take the places, and do not end. Give the job a Timeout, "
        + "or raise MaxConcurrentRuns";

    /// <summary>The line, from the states of all keys, or at least of those that are running.</summary>
    /// <param name="keys">The states.</param>
    /// <param name="now">The time.</param>
    /// <param name="counts">Says which runs take the places in question; null for those of all hosts.</param>
    public static JobLine Of(IReadOnlyList<KeyState> keys, DateTimeOffset now, Func<JobRecord, bool>? counts = null)
    {
        KeyState[] counted = [.. keys.Where(key => key.State.Last is { } run && counts?.Invoke(run) != false)];
        KeyState[] running = Array.FindAll(counted, static key => key.State.Last!.IsUnderWay);
        if (running is [])
        {
            return new(Moves: false, []);
        }

        TimeSpan? ofAny = keys.Max(static key => LongestSuccess(key.State));
        bool moves = Array.Exists(counted, key => now - key.State.Last!.EndedAt <= LeastPatience)
            || Array.Exists(running, key => now - key.State.Last!.StartedAt is var taken
                && (taken <= LeastPatience || taken <= 2 * (LongestSuccess(key.State) ?? ofAny)));
        return new(
            moves, moves ? [] : [.. running.OrderBy(static key => key.State.Last!.StartedAt).Select(key => key.Key)]);
    }

    /// <summary>The statuses of all keys of a job.</summary>
    public static List<CoordJobStatus> StatusesOf(
        string job, IReadOnlyList<KeyState> keys, int hosts, DateTimeOffset now)
    {
        JobLine line = Of(keys, now);
        return [.. keys.Select(key => new CoordJobStatus(job, key.State, hosts, now, key.Key, line))];
    }

    private static TimeSpan? LongestSuccess(JobState state) => (state.Earlier ?? []).Append(state.Last)
        .Where(static run => run?.Outcome == JobOutcomes.Succeeded).Max(static run => run!.EndedAt - run.StartedAt);
}
