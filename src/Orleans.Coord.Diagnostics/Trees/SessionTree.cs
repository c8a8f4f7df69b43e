using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Diagnostics;

/// <summary>The tree through a client's session. It works with any server.</summary>
/// <param name="maxZnodes">How many znodes a search for the ephemeral ones may read.</param>
internal abstract class SessionTree(int maxZnodes) : TreeAccess
{
    /// <summary>The limit for a page, which repeats its search every few seconds.</summary>
    public const int ZnodesOfPage = 10_000;

    private const int Batch = 100;

    // A request for one znode costs a server as much as reading several in a batch.
    private const int ReadsOfRequest = 3;
    private const string Reserved = "/zookeeper";

    public override Task SyncAsync() => AskAsync(static async (client, limit) =>
    {
        await client.SyncAsync("/", limit);
        return true;
    });

    public override Task<Stat?> ExistsAsync(string path) =>
        AskAsync((client, limit) => client.ExistsAsync(path, limit));

    public override Task<ZnodeData?> TryGetAsync(string path) =>
        AskAsync((client, limit) => client.TryGetAsync(path, limit));

    public override Task<ZnodeAcl> GetAclAsync(string path) =>
        AskAsync((client, limit) => client.GetAclAsync(path, limit));

    public override Task<ZnodeChildrenPage> ListAsync(string path, string after, int limit) =>
        AskAsync((client, time) => client.GetChildrenPageAsync(path, after, limit, time));

    // No request lists other sessions' ephemeral znodes, so this walks the tree. Small folders come first, so that one
    // with a million grain states hides no lock.
    public override async Task<(IReadOnlyList<string> Paths, bool IsCutShort)> FindEphemeralsAsync(
        string root, Func<string, bool>? skips = null)
    {
        List<string> found = [];
        var coming = new PriorityQueue<(string Path, string After), int>([((root, ""), 0)]);
        for (int read = 0; coming.Count > 0 && read < maxZnodes;)
        {
            (string Path, string After)[] round =
                [.. Enumerable.Range(0, Math.Min(Batch, coming.Count)).Select(_ => coming.Dequeue())];
            read += round.Length;
            Cost += ReadsOfRequest * round.Length;
            foreach ((string path, ZnodeChildrenPage? page) in await Task.WhenAll(round.Select(VisitAsync)))
            {
                if (page is null)
                {
                    continue;
                }

                if (Znodes.IsEphemeral(page.Stat))
                {
                    found.Add(path);
                }

                coming.EnqueueRange(
                    page.Names.Select(name => Znodes.Join(path, name))
                        .Where(child => child != Reserved && skips?.Invoke(child) != true)
                        .Select(static child => (child, "")),
                    page.Stat.NumChildren);
                if (page.HasMore)
                {
                    coming.Enqueue((path, page.Names[^1]), int.MaxValue);
                }
            }
        }

        return (found, coming.Count > 0);
    }

    protected override Task<IReadOnlyList<ReadResult>> ReadBatchAsync(string[] paths, bool listsChildren) =>
        AskAsync((client, limit) => paths
            .Aggregate(client.CreateMultiRead(), (all, path) => listsChildren ? all.GetChildren(path) : all.Get(path))
            .ExecuteAsync(limit));

    protected override Task<string> ApplyAsync(ZnodeChange change) => AskAsync(async (client, limit) =>
    {
        client = Znodes.Parent(change.Path).EndsWith(JobState.Parent, StringComparison.Ordinal)
            || (change.Action == ZnodeAction.Set && JobState.IsKeyPath(change.Path))
            ? CoordJobs.WithReserve(client, change.Path)
            : SingletonBoard.IsStatusPath(change.Path) ? CoordSingletons.WithReserve(client, change.Path)
            : client;
        switch (change.Action)
        {
            case ZnodeAction.Create:
                TimeSpan? life = change.TtlMs > 0 ? TimeSpan.FromMilliseconds(change.TtlMs) : null;
                return (await client.CreateAsync(
                    change.Path, change.Data, (CreateMode)change.Mode, change.Acl, life, limit)).Path;
            case ZnodeAction.List:
                await client.SetAclAsync(change.Path, change.Acl, change.Version, limit);
                return change.Path;
            default:
                CoordErrorCode code = change.Action == ZnodeAction.Set
                    ? (await client.TrySetUnchangedAsync(change.Path, change.Data, change.Seen, limit)).Code
                    : (await client.TryDeleteUnchangedAsync(change.Path, change.Seen, limit)).Code;
                return code == CoordErrorCode.Ok ? change.Path : throw CoordException.For(code, change.Path);
        }
    });

    /// <summary>Sends a request with the session's client, within the caller's time.</summary>
    protected abstract Task<T> AskAsync<T>(Func<CoordClient, CancellationToken, Task<T>> ask);

    private async Task<(string Path, ZnodeChildrenPage? Page)> VisitAsync((string Path, string After) step)
    {
        try
        {
            return (step.Path, await ListAsync(step.Path, step.After, ListPageRequest.MaxNames));
        }
        catch (CoordException e) when (e.Code is CoordErrorCode.NoNode or CoordErrorCode.NoAuth)
        {
            return (step.Path, null);
        }
    }
}
