namespace Orleans.Coord.Diagnostics;

/// <summary>
/// The tree as one caller may read and change it: through a session, or in a silo without one. A refusal is a
/// <see cref="CoordException"/>.
/// </summary>
internal abstract class TreeAccess
{
    /// <summary>Reads a znode's stat; null if there is no such znode.</summary>
    public abstract Task<Stat?> ExistsAsync(string path);

    /// <summary>Reads a znode; null if there is no such znode.</summary>
    public abstract Task<ZnodeData?> TryGetAsync(string path);

    /// <summary>Reads a znode's access control list.</summary>
    public abstract Task<ZnodeAcl> GetAclAsync(string path);

    /// <summary>Reads the names of some children, in order, from the first after a name.</summary>
    public abstract Task<ZnodeChildrenPage> ListAsync(string path, string after, int limit);

    /// <summary>The ephemeral znodes at and below a root, and whether some were not found for lack of time.</summary>
    public abstract Task<(IReadOnlyList<string> Paths, bool IsCutShort)> FindEphemeralsAsync(string root);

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

    /// <summary>Sends a change.</summary>
    protected abstract Task<string> ApplyAsync(ZnodeChange change);
}
