using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>
/// The tree as one caller may read and change it: through a session, or in a silo without one. A refusal is a
/// <see cref="CoordException"/>.
/// </summary>
internal abstract class TreeAccess : IWorkTree
{
    // One request or one turn of a replica reads so many znodes.
    private const int Batch = 250;

    // Listing the path of an ephemeral znode costs a server far less than a read does.
    private const int PathsOfRead = 10;

    /// <summary>Whose permissions apply, if callers differ in them.</summary>
    public virtual object? Caller => null;

    /// <summary>About how many znodes the searches and batches of this instance have read.</summary>
    public int Cost { get; set; }

    /// <summary>Waits until the server has proved that its tree is current.</summary>
    public virtual Task SyncAsync() => Task.CompletedTask;

    /// <summary>Reads a znode's stat; null if there is no such znode.</summary>
    public abstract Task<Stat?> ExistsAsync(string path);

    /// <summary>Reads a znode; null if there is no such znode.</summary>
    public abstract Task<ZnodeData?> TryGetAsync(string path);

    /// <summary>Reads a znode's access control list.</summary>
    public abstract Task<ZnodeAcl> GetAclAsync(string path);

    /// <summary>Reads the names of some children, in order, from the first after a name.</summary>
    public abstract Task<ZnodeChildrenPage> ListAsync(string path, string after, int limit);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> NamesAsync(string path)
    {
        List<string> names = [];
        try
        {
            ZnodeChildrenPage page;
            do
            {
                page = await ListAsync(path, names is [.., var last] ? last : "", Jute.ListPageRequest.MaxNames);
                names.AddRange(page.Names);
            }
            while (page.HasMore);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoNode)
        {
            // It has no children, then.
        }

        return names;
    }

    /// <summary>The ephemeral znodes at and below a root, and whether some were not found for lack of time.</summary>
    /// <param name="root">Where to search.</param>
    /// <param name="skips">Says which paths to leave out. It must hold for all below such a path too.</param>
    public abstract Task<(IReadOnlyList<string> Paths, bool IsCutShort)> FindEphemeralsAsync(
        string root, Func<string, bool>? skips = null);

    /// <summary>Reads the data or the children of many znodes, in few requests. The results are in order.</summary>
    public async IAsyncEnumerable<ReadResult> ReadManyAsync(IEnumerable<string> paths, bool listsChildren = false)
    {
        foreach (string[] some in paths.Chunk(Batch))
        {
            Cost += some.Length;
            foreach (ReadResult result in await ReadBatchAsync(some, listsChildren))
            {
                yield return result;
            }
        }
    }

    /// <summary>Makes a change. Returns the path, which the server completes for a sequential znode.</summary>
    public async Task<string> ChangeAsync(ZnodeChange change)
    {
        // Our servers compare the czxid when they set or delete. ZooKeeper cannot, and no server can for an ACL.
        if (change.Czxid is { } seen && await ExistsAsync(change.Path) is { } now && now.Czxid != seen)
        {
            throw CoordException.For(CoordErrorCode.BadVersion, change.Path);
        }

        return await ApplyAsync(change);
    }

    /// <summary>The result of <see cref="FindEphemeralsAsync"/>, from a server's list of all ephemerals.</summary>
    protected List<string> Among(IReadOnlyCollection<string> listed, string root, Func<string, bool>? skips)
    {
        Cost += listed.Count / PathsOfRead;
        return [.. listed.Where(path => Znodes.IsWithin(path, root) && skips?.Invoke(path) != true)];
    }

    /// <summary>Reads some znodes in one request.</summary>
    protected abstract Task<IReadOnlyList<ReadResult>> ReadBatchAsync(string[] paths, bool listsChildren);

    /// <summary>Sends a change.</summary>
    protected abstract Task<string> ApplyAsync(ZnodeChange change);
}
