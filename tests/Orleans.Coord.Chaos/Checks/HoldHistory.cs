using System.Diagnostics;
using System.Globalization;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>
/// The witness of the two promises. It knows nothing but what holders have told it, by the machine's monotonic clock.
/// Once somebody has a name, nobody may believe any more that it has this name with a lower token, or with the same.
/// </summary>
internal sealed class HoldHistory
{
    /// <summary>The kind of a fact: this name should have a holder whenever all is well.</summary>
    public const string Contends = "contends";

    /// <summary>The kind of a fact: the holder still believed that it has the name when the fact began.</summary>
    public const string Holding = "holding";

    /// <summary>The kind of a fact: the same of a rival, which soon gives the name back.</summary>
    public const string RivalHolds = "rival-holds";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Dictionary<(long Token, string Kind, int Silo), Hold>> _names = [];

    public string Summary => Ask(() =>
        $"{_names.Count} names with holders, which went to a rival "
        + $"{_names.Values.Sum(holds => holds.Values.Count(hold => hold.IsOfRival))} times");

    public static bool Concerns(Fact fact) => fact.Kind is Contends or Holding or RivalHolds;

    /// <summary>The only silo that the holder of a name talks to; 0 if all silos want that name.</summary>
    public static int SiloOf(string name) =>
        name.Split('@') is [_, var silo] ? int.Parse(silo, CultureInfo.InvariantCulture) : 0;

    public void Add(Fact fact)
    {
        if (!Concerns(fact))
        {
            return;
        }

        lock (_gate)
        {
            _names.TryAdd(fact.Name, []);
            if (fact.Kind != Contends)
            {
                (long, string, int) key = (fact.Token, fact.Kind, fact.Silo);
                _names[fact.Name].TryAdd(key, new Hold(fact));
                Hold hold = _names[fact.Name][key];
                hold.Until = hold.IsVoid ? hold.Until : fact.Begun;
            }
        }
    }

    /// <summary>All data are lost. Nothing can tell the holder of a lease, so only its token still counts.</summary>
    public void VoidLeases()
    {
        lock (_gate)
        {
            foreach (Hold hold in _names.Where(one => IsLease(one.Key)).SelectMany(one => one.Value.Values))
            {
                hold.IsVoid = true;
            }
        }
    }

    /// <summary>The names that have not been with their holders since a moment. Passing keys need none.</summary>
    public string[] Unheld(long since) => Ask(() => _names
        .Where(one => !one.Key.StartsWith("passing", StringComparison.Ordinal))
        .Where(one => !one.Value.Values.Any(hold => !hold.IsOfRival && (hold.Until > since || hold.IsVoid)))
        .Select(one => one.Key).ToArray());

    /// <summary>The names of a silo's holders that no rival has got since a moment. A lease may last longer.</summary>
    public string[] NotTakenOver(int silo, long since) => Ask(() => _names
        .Where(one => SiloOf(one.Key) == silo && !IsLease(one.Key))
        .Where(one => !one.Value.Values.Any(hold => hold.IsOfRival && hold.First.Ended > since))
        .Select(one => one.Key).ToArray());

    /// <summary>The holds that holders have confirmed since a moment, each as it was first told.</summary>
    public Fact[] HeldSince(long since) => Ask(() => _names.Values.SelectMany(holds => holds.Values)
        .Where(hold => !hold.IsOfRival && hold.Until > since).Select(hold => hold.First).ToArray());

    /// <summary>Each hold in a line, with its first and its last moment in seconds.</summary>
    public string[] Lines() => Ask(() => _names.Values.SelectMany(holds => holds.Values)
        .OrderBy(hold => hold.First.Name, StringComparer.Ordinal).ThenBy(hold => hold.First.Ended)
        .Select(hold => string.Create(
            CultureInfo.InvariantCulture,
            $"{hold.First.Name} {hold.First.Kind} {hold.First.Token} {ClockOf(hold.First.Ended)} "
            + $"{ClockOf(hold.Until)}"))
        .ToArray());

    public string[] Check() => Ask(() => _names.Values.SelectMany(holds => Check(holds.Values)).ToArray());

    private static bool IsLease(string name) => name.StartsWith("lease", StringComparison.Ordinal);

    // In the form of the silos' logs.
    private static string ClockOf(long moment) =>
        (DateTime.UtcNow - Stopwatch.GetElapsedTime(moment)).ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);

    private static IEnumerable<string> Check(IEnumerable<Hold> holds)
    {
        // Of the holds with higher tokens, the one that began first.
        Fact? higher = null;
        Fact? previous = null;
        foreach (Hold hold in holds.OrderByDescending(hold => hold.First.Token))
        {
            Fact own = hold.First;
            if (own.Token == previous?.Token)
            {
                yield return $"{own.Name}: two holders got token {own.Token}";
            }
            else if (higher is not null && own.Begun > higher.Ended)
            {
                yield return $"{own.Name}: token {own.Token} came after token {higher.Token}";
            }
            else if (higher is not null && hold.Until > higher.Ended)
            {
                yield return $"{own.Name}: two holders, with the tokens {own.Token} and {higher.Token}, for "
                    + $"{Stopwatch.GetElapsedTime(higher.Ended, hold.Until).TotalSeconds:0.0} s";
            }

            (higher, previous) = (higher?.Ended < own.Ended ? higher : own, own);
        }
    }

    private T Ask<T>(Func<T> question)
    {
        lock (_gate)
        {
            return question();
        }
    }

    private sealed class Hold(Fact first)
    {
        public Fact First => first;

        public bool IsOfRival => first.Kind == RivalHolds;

        public long Until { get; set; }

        public bool IsVoid { get; set; }
    }
}
