using System.Collections.Concurrent;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>Checks the writes that one lock guards: none passes under an older token than one before it.</summary>
internal sealed class FencedWrites(string name)
{
    private readonly ConcurrentQueue<(long Token, long Position)> _writes = new();
    private readonly ConcurrentQueue<long> _passedLate = new();

    /// <summary>A guarded write was acknowledged.</summary>
    /// <param name="token">The writer's fencing token.</param>
    /// <param name="position">The place of the write among all that the lock guards.</param>
    public void Wrote(long token, long position) => _writes.Enqueue((token, position));

    /// <summary>A guarded write was sent after its lock had been released.</summary>
    public void AfterRelease(long token, bool passed)
    {
        if (passed)
        {
            _passedLate.Enqueue(token);
        }
    }

    public IEnumerable<string> Check()
    {
        List<(long Token, long Position)> writes = [.. _writes.OrderBy(write => write.Position)];
        return writes.Zip(writes.Skip(1)).Where(pair => pair.Second.Token < pair.First.Token)
            .Select(pair => $"{name}: token {pair.Second.Token} wrote after token {pair.First.Token}")
            .Concat(_passedLate.Select(token => $"{name}: token {token} wrote after its lock was released"));
    }
}
