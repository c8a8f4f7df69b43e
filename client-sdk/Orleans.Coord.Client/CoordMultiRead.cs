namespace Orleans.Coord.Client;

/// <summary>The result of one read in a multi-read.</summary>
/// <param name="Path">The znode.</param>
public closed record ReadResult(string Path);

/// <summary>A znode's data.</summary>
/// <param name="Path">The znode.</param>
/// <param name="Node">Its data and metadata.</param>
public sealed record DataResult(string Path, ZnodeData Node) : ReadResult(Path);

/// <summary>A znode's children.</summary>
/// <param name="Path">The znode.</param>
/// <param name="Names">The children's names, in no particular order.</param>
public sealed record ChildrenResult(string Path, IReadOnlyList<string> Names) : ReadResult(Path);

/// <summary>A read that the server refused.</summary>
/// <param name="Path">The znode.</param>
/// <param name="Code">Why the server refused it.</param>
public sealed record FailedRead(string Path, CoordErrorCode Code) : ReadResult(Path);

/// <summary>Several reads in one round trip. Each read can fail on its own. Not safe for concurrent use.</summary>
public abstract class CoordMultiRead
{
    /// <summary>For tests that replace it. Clients create their own.</summary>
    protected CoordMultiRead()
    {
    }

    /// <summary>Adds a read of a znode's data.</summary>
    /// <param name="path">The znode.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public abstract CoordMultiRead Get(string path);

    /// <summary>Adds a listing of a znode's children.</summary>
    /// <param name="path">The parent.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public abstract CoordMultiRead GetChildren(string path);

    /// <summary>Sends the reads. The results are in the order in which the reads were added.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The server does not support the operation
    /// (<see cref="CoordErrorCode.Unimplemented"/>, before ZooKeeper 3.6).</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public abstract Task<IReadOnlyList<ReadResult>> ExecuteAsync(CancellationToken cancellationToken = default);

    /// <summary>Sends the reads. The results are in the order in which the reads were added.</summary>
    /// <param name="mode">How recent the answers must be.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The server does not support the operation
    /// (<see cref="CoordErrorCode.Unimplemented"/>, before ZooKeeper 3.6).</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public abstract Task<IReadOnlyList<ReadResult>> ExecuteAsync(
        ReadMode mode, CancellationToken cancellationToken = default);
}
