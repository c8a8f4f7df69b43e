namespace Orleans.Coord.Client;

public sealed partial class CoordClient
{
    /// <summary>
    /// A number that changes with the leader: the term of the last write that the server has applied. 0 if the server
    /// is too old to tell.
    /// </summary>
    internal async Task<long> GetTermAsync(CancellationToken cancellationToken)
    {
        CoordResult<ZnodeData> about = await SendAsync<GetOperation, ZnodeData>(
            new(default(DiscoveryOperation).Path), cancellationToken).ConfigureAwait(false);
        about.OrThrow(default(DiscoveryOperation).Path, CoordErrorCode.NoNode);
        // ZooKeeper has no such znode. Its zxids begin with the leader's epoch.
        return about.Succeeded ? about.Value.Stat.Version : LastZxid >> 32;
    }
}
