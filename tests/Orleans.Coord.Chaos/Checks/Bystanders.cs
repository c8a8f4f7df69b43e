using System.Collections.Concurrent;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>What a fault may not take from a silo.</summary>
[Flags]
internal enum Keeps
{
    /// <summary>Orleans does not declare it dead.</summary>
    Process = 1,

    /// <summary>It does not lose the lock that it holds.</summary>
    Lock = 2,
}

/// <summary>
/// Checks what faults cost the silos. While one strikes alone, the silos that it spares keep what it promises. At any
/// time, a silo knows that it has lost its lock before a rival gets it.
/// </summary>
internal sealed class Bystanders
{
    /// <summary>The kind of a fact: Orleans has told the silo that it is dead.</summary>
    public const string DeclaredDead = "declared-dead";

    /// <summary>The kind of a fact: the silo still held its lock when the fact began.</summary>
    public const string Holding = "holding";

    /// <summary>The kind of a fact: the silo has lost its lock, and is not stopping.</summary>
    public const string LockLost = "lock-lost";

    /// <summary>The kind of a fact: a rival had got the silo's lock when the fact ended.</summary>
    public const string RivalHolds = "rival-holds";

    private readonly ConcurrentQueue<Fact> _facts = new();
    private readonly ConcurrentQueue<Promise> _promises = new();
    private readonly ConcurrentQueue<Promise> _excuses = new();

    public static bool Concerns(Fact fact) => fact.Kind is DeclaredDead or Holding or LockLost or RivalHolds;

    public void Add(Fact fact)
    {
        if (Concerns(fact))
        {
            _facts.Enqueue(fact);
        }
    }

    /// <summary>From a moment until <see cref="EndPromises"/>, these silos keep something.</summary>
    public void Spare(IEnumerable<int> silos, Keeps keeps, string fault, long from) =>
        _promises.Enqueue(new Promise([.. silos], keeps, fault, from));

    /// <summary>From a moment until <see cref="EndPromises"/>, a silo cannot know that it is overtaken.</summary>
    public void Excuse(int silo, long from) => _excuses.Enqueue(new Promise([silo], default, "", from));

    /// <summary>The cluster has recovered from the fault.</summary>
    public void EndPromises(long at)
    {
        foreach (Promise promise in _promises.Concat(_excuses))
        {
            promise.Until = Math.Min(promise.Until, at);
        }
    }

    public IEnumerable<string> Check()
    {
        ILookup<string, Fact> facts = _facts.ToLookup(fact => fact.Kind);
        ILookup<string, Fact> holdings = facts[Holding].ToLookup(fact => fact.Name);
        IEnumerable<string> overtaken =
            from rival in facts[RivalHolds]
            where !_excuses.Any(excuse => excuse.Covers(rival))
            where holdings[rival.Name].Any(held => held.Token < rival.Token && held.Begun > rival.Ended)
            select $"silo {rival.Silo} held its lock after a rival had got it, with token {rival.Token}";
        return Broken(facts[DeclaredDead], Keeps.Process, "was declared dead")
            .Concat(Broken(facts[LockLost], Keeps.Lock, "lost its lock")).Concat(overtaken).Distinct();
    }

    private IEnumerable<string> Broken(IEnumerable<Fact> losses, Keeps kept, string what) =>
        from loss in losses
        from promise in _promises
        where promise.Keeps.HasFlag(kept) && promise.Covers(loss)
        select $"silo {loss.Silo} {what}, although the only fault was {promise.Fault}";

    private sealed record Promise(int[] Silos, Keeps Keeps, string Fault, long From)
    {
        public long Until { get; set; } = long.MaxValue;

        public bool Covers(Fact fact) => Silos.Contains(fact.Silo) && From <= fact.Ended && fact.Ended <= Until;
    }
}
