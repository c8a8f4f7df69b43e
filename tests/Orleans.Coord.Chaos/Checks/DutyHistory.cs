using System.Collections.Concurrent;
using System.Globalization;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>
/// Checks what an application's silos have done: grain states and the singleton's state count without a loss, the
/// singleton's and the job's tokens never go back, and no occurrence of the job finishes twice.
/// </summary>
internal sealed class DutyHistory
{
    private readonly ConcurrentQueue<Fact> _facts = new();
    private readonly ConcurrentDictionary<string, long> _lastBegun = new();
    private readonly ConcurrentDictionary<string, long> _records = new();

    public string Summary => string.Join(
        ", ", _facts.CountBy(fact => fact.Kind).Select(kind => $"{kind.Value} × {kind.Key}").Order());

    public void Add(Fact fact)
    {
        _facts.Enqueue(fact);
        string[] duties = fact.Kind switch
        {
            "grain-state" => [$"the grain {fact.Name}", CallsOf(fact.Silo)],
            "reminder" or "reminder-set" => [$"the reminder {fact.Name}"],
            "visitor" => ["a new grain"],
            _ => [$"the {fact.Kind}"],
        };
        foreach (string duty in duties)
        {
            // From its registration on, a reminder is expected to tick.
            long begun = fact.Kind == "reminder-set" ? 0 : fact.Begun;
            _lastBegun.AddOrUpdate(duty, begun, (_, known) => Math.Max(known, begun));
        }
    }

    /// <summary>The tree has a znode <c>OCCURRENCE-SEQUENCE</c>, which a run has made as it finished.</summary>
    public void Recorded(string znode) =>
        _records[znode] = long.Parse(znode.AsSpan(0, znode.IndexOf('-')), CultureInfo.InvariantCulture);

    /// <summary>The duties that have not worked since a moment.</summary>
    public IEnumerable<string> Lacking(long since, IEnumerable<int> silos) => silos.Select(CallsOf)
        .Concat(["the singleton", "the job"]).Union(_lastBegun.Keys)
        .Where(duty => _lastBegun.GetValueOrDefault(duty) <= since).Select(duty => $"{duty} has not worked");

    /// <summary>Tells what is wrong.</summary>
    /// <param name="recordedUntil">All znodes that were made before this moment are <see cref="Recorded"/>.</param>
    public IEnumerable<string> Check(long recordedUntil)
    {
        ILookup<string, Fact> facts = _facts.ToLookup(fact => fact.Kind);
        HashSet<long> recorded = [.. _records.Values];
        return
        [
            .. facts["grain-state"].Concat(facts["singleton"]).Concat(facts["plain-singleton"])
                .GroupBy(fact => fact.Name).SelectMany(CheckCount),
            .. CheckTokens("the singleton", facts["singleton"]),
            .. CheckTokens("the plain singleton", facts["plain-singleton"]),
            .. CheckTokens("the job", facts["job"]),
            .. _records.Values.CountBy(second => second).Concat(facts["job"].CountBy(fact => fact.Value))
                .Where(runs => runs.Value > 1).Select(runs => $"the job finished {runs.Key} twice").Distinct(),
            .. facts["job"].Where(fact => fact.Ended < recordedUntil && !recorded.Contains(fact.Value))
                .Select(fact => $"the job finished {fact.Value}, and its write is missing"),
        ];
    }

    private static string CallsOf(int silo) => $"a grain call of silo {silo}";

    // Each acknowledged write has added one, so a count is the version of a register.
    private static IEnumerable<string> CheckCount(IGrouping<string, Fact> writes)
    {
        var register = new VersionedRegister(writes.Key);
        foreach (Fact write in writes)
        {
            register.Wrote($"silo {write.Silo} at {write.Begun}", (int)write.Value, write.Begun, write.Ended);
        }

        return register.Check();
    }

    private static IEnumerable<string> CheckTokens(string name, IEnumerable<Fact> facts)
    {
        var writes = new FencedWrites(name);
        foreach (Fact fact in facts)
        {
            writes.Wrote(fact.Token, fact.Value);
        }

        return writes.Check();
    }
}
