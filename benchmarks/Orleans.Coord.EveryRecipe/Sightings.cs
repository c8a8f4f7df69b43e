namespace Orleans.Coord.EveryRecipe;

/// <summary>The number that each watcher has seen last. One caller at a time waits for them.</summary>
internal sealed class Sightings(int watchers)
{
    private readonly int[] _seen = new int[watchers];
    private (Func<int[], bool> IsMet, TaskCompletionSource Met)? _wait;

    public void Set(int watcher, int number) => Change(() => _seen[watcher] = number);

    public void Add(int watcher, int number) => Change(() => _seen[watcher] += number);

    public Task UntilAllAsync(int number) => UntilAsync(seen => !seen.AsSpan().ContainsAnyExcept(number));

    public Task UntilAsync(Func<int[], bool> isMet)
    {
        var met = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Change(() => _wait = (isMet, met));
        return met.Task;
    }

    private void Change(Action change)
    {
        lock (_seen)
        {
            change();
            if (_wait is { } wait && wait.IsMet(_seen))
            {
                wait.Met.TrySetResult();
            }
        }
    }
}
