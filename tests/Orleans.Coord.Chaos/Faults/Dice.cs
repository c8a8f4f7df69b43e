namespace Orleans.Coord.Chaos.Faults;

/// <summary>The choices of one fault. Each has its own, so that two at a time do not race for numbers.</summary>
internal sealed class Dice(ulong seed)
{
    private readonly SplitMix64 _random = new(seed);

    public int Below(int exclusive) => _random.Below(exclusive);

    public Dice Fork() => new(_random.Next());

    public T Pick<T>(IReadOnlyList<T> all) => all[Below(all.Count)];

    public List<T> Shuffle<T>(IEnumerable<T> all) => [.. all.OrderBy(_ => _random.Next())];

    /// <summary>Waits for a while, and returns for how many milliseconds.</summary>
    public async Task<int> PauseAsync(int leastMs, int mostMs)
    {
        int ms = leastMs + Below(mostMs - leastMs);
        await Task.Delay(ms);
        return ms;
    }
}

/// <summary>Something that goes wrong: brings it about, lets it last, and tells what it was.</summary>
internal sealed record Fault(string Name, Func<Dice, Task<string>> BringAbout)
{
    /// <summary>Whether everything serves before it and after it, and no other fault strikes meanwhile.</summary>
    public bool IsAlone { get; init; }
}
