using Orleans.Coord.Jute;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>A caller that reads the tree without a session.</summary>
/// <param name="Address">Its IP address, which is an identity too.</param>
/// <param name="Scheme"><c>digest</c>; or <c>ip</c> for a caller that shows only its address.</param>
/// <param name="Credentials"><c>user:password</c>; empty for the scheme <c>ip</c>.</param>
internal sealed record TreeCaller(string Address, string Scheme, string Credentials);

/// <summary>The result of a read.</summary>
/// <param name="Code">Its code; <c>NoAuth</c> if the znode's list does not let the caller read.</param>
/// <param name="Body">The reply's body, as a client would get it; empty if the code is an error.</param>
internal sealed record TreeReply(CoordErrorCode Code, ReadOnlyMemory<byte> Body);

/// <summary>
/// Reads znodes for the dashboard on behalf of a caller. Their access control lists decide what it may see.
/// </summary>
internal interface ITreeReader
{
    /// <summary>Reads some znodes at one moment.</summary>
    /// <param name="caller">The caller.</param>
    /// <param name="reads">Each is an operation on one path: exists, getData, getACL, getChildren. Only a few at a
    /// time.</param>
    /// <param name="cancellationToken">Cancelled when the caller has gone.</param>
    /// <returns>
    /// A reply for each. Null while the replica does not serve, or if the caller's login is wrong.
    /// </returns>
    Task<IReadOnlyList<TreeReply>?> ReadAsync(
        TreeCaller caller, IReadOnlyList<(OpCode Operation, string Path)> reads, CancellationToken cancellationToken);

    /// <summary>Reads one page of a znode's children, as <see cref="OpCode.ListPage"/> does.</summary>
    /// <param name="caller">The caller.</param>
    /// <param name="path">The znode.</param>
    /// <param name="after">The last name of the previous page; empty for the first page.</param>
    /// <param name="limit">The most names.</param>
    /// <param name="cancellationToken">Cancelled when the caller has gone.</param>
    /// <returns>The reply. Null while the replica does not serve, or if the caller's login is wrong.</returns>
    Task<TreeReply?> ListPageAsync(
        TreeCaller caller, string path, string after, int limit, CancellationToken cancellationToken) =>
        Task.FromResult<TreeReply?>(new(CoordErrorCode.Unimplemented, default));
}
