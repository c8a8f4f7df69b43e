namespace Orleans.Coord.Client.Hosting;

/// <summary>The reads that statuses need. A silo's dashboard does them without a session.</summary>
internal interface IWorkTree
{
    /// <summary>The names of a znode's children; none if it is missing.</summary>
    Task<IReadOnlyList<string>> NamesAsync(string path);

    /// <summary>Reads the data or the children of many znodes, in few requests. The results are in order.</summary>
    IAsyncEnumerable<ReadResult> ReadManyAsync(IEnumerable<string> paths, bool listsChildren);
}

/// <summary>The tree through a session.</summary>
internal sealed class ClientTree(CoordClient client, CancellationToken cancellationToken) : IWorkTree
{
    private const int Batch = 250;

    public async Task<IReadOnlyList<string>> NamesAsync(string path) =>
        (await client.TryGetChildrenAsync(path, cancellationToken).ConfigureAwait(false))?.Names ?? [];

    public async IAsyncEnumerable<ReadResult> ReadManyAsync(IEnumerable<string> paths, bool listsChildren)
    {
        foreach (string[] some in paths.Chunk(Batch))
        {
            CoordMultiRead reads = some.Aggregate(
                client.CreateMultiRead(), (all, path) => listsChildren ? all.GetChildren(path) : all.Get(path));
            foreach (ReadResult result in await reads.ExecuteAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return result;
            }
        }
    }
}
