using System.Diagnostics;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>
/// When a request reached each stage, in ticks of <see cref="Stopwatch"/>. No time is before the previous one.
/// </summary>
/// <param name="Received">It arrived.</param>
/// <param name="Forwarded">
/// It went to the leader. The same as <paramref name="Logged"/> if it was not forwarded.
/// </param>
/// <param name="Logged">This member's log had it. For a read, its turn had come.</param>
/// <param name="Durable">This member's disk had it.</param>
/// <param name="Committed">This member knew that a majority had it.</param>
/// <param name="Answered">It was applied and answered.</param>
internal readonly record struct RequestStages(
    long Received, long Forwarded, long Logged, long Durable, long Committed, long Answered)
{
    /// <summary>The steps between the stages: what the request waited for, and from when to when.</summary>
    public IReadOnlyList<(string Name, long From, long To)> Parts =>
    [
        ("queue", Received, Forwarded), ("forward", Forwarded, Logged), ("sync", Logged, Durable),
        ("commit", Durable, Committed), ("apply", Committed, Answered),
    ];

    /// <summary>Makes stages of times that were measured separately, and puts them in order.</summary>
    /// <param name="received">When it came.</param>
    /// <param name="forwarded">Null if it was not forwarded.</param>
    /// <param name="logged">Null if it needed no entry, or if the time is forgotten.</param>
    /// <param name="durable">Null for the same reasons, or if a majority had it before this disk.</param>
    /// <param name="committed">When the turn that applied it began.</param>
    /// <param name="answered">Now.</param>
    public static RequestStages Of(
        long received, long? forwarded, long? logged, long? durable, long committed, long answered)
    {
        committed = Math.Max(received, committed);
        long first = Math.Clamp(logged ?? committed, received, committed);
        long second = Math.Clamp(durable ?? committed, first, committed);
        long sent = Math.Clamp(forwarded ?? first, received, first);
        return new(received, sent, first, second, committed, Math.Max(committed, answered));
    }
}
