namespace Orleans.Coord.Cli;

/// <summary>Cuts a stream of znodes into batches whose requests can be under way together.</summary>
internal static class Batches
{
    /// <summary>The most znodes in a batch: enough to hide the time of a round trip.</summary>
    public const int MaxCount = 256;

    private const int MaxBytes = 4 << 20;

    /// <summary>The batches, in order. One ends when it has enough znodes, or enough data.</summary>
    public static async IAsyncEnumerable<List<T>> Of<T>(IAsyncEnumerable<T> znodes, Func<T, int> bytesOf)
    {
        List<T> batch = [];
        long bytes = 0;
        await foreach (T znode in znodes)
        {
            batch.Add(znode);
            bytes += bytesOf(znode);
            if (batch.Count == MaxCount || bytes >= MaxBytes)
            {
                yield return batch;
                (batch, bytes) = ([], 0);
            }
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }
}
