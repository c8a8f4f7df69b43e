using System.Collections.Concurrent;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>What a fault may not take from a silo.</summary>
[Flags]
internal enum Keeps
{
    /// <summary>Orleans does not declare it dead.</summary>
    Process = 1,

    /// <summary>The SDK's holders in it and on its port lose nothing.</summary>
    Lock = 2,
}

/// <summary>
/// Checks what faults cost the silos. While one strikes alone, the silos that it spares keep what it promises.
/// </summary>
internal sealed class Bystanders
{
    /// <summary>The kind of a fact: Orleans has told the silo that it is dead.</summary>
    public const string DeclaredDead = "declared-dead";

    /// <summary>The kind of a fact: a holder of the silo has lost its lock, and is not stopping.</summary>
    public const string LockLost = "lock-lost";

    private readonly ConcurrentQueue<Fact> _facts = new();
    private readonly ConcurrentQueue<Promise> _promises = new();

    public static bool Concerns(Fact fact) => fact.Kind is DeclaredDead or LockLost;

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

    /// <summary>The cluster has recovered from the fault.</summary>
    public void EndPromises(long at)
    {
        foreach (Promise promise in _promises)
        {
            promise.Until = Math.Min(promise.Until, at);
        }
    }

    public IEnumerable<string> Check()
    {
        ILookup<string, Fact> facts = _facts.ToLookup(fact => fact.Kind);
        return Broken(facts[DeclaredDead], Keeps.Process, "was declared dead")
            .Concat(Broken(facts[LockLost], Keeps.Lock, "lost its lock")).Distinct();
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
