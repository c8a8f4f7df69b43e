namespace Orleans.Coord.Grains;

/// <summary>
/// Any client's session, also that of a ZooKeeper client with a socket. The key is the session's id, which is the
/// <see cref="Stat.EphemeralOwner"/> of its znodes: <c>grains.GetSession(stat.EphemeralOwner)</c>. The grain runs
/// where an <see cref="IZnodeGrain"/> of the same tree would, and has the same callers and errors.
/// </summary>
/// <remarks>
/// <para>
/// Answers are linearizable. A session has ended once the last of its ephemeral znodes is deleted. An id that was never
/// given looks like that of a session that has ended.
/// </para>
/// <para>
/// Only one member knows a local session (setting <c>LocalSessions</c>). While that member does not answer, the session
/// counts as ended. It owns no znodes.
/// </para>
/// </remarks>
[Alias("coord.IClientSessionGrain")]
public interface IClientSessionGrain : IGrainWithIntegerKey
{
    /// <summary>Tells who has the session; null if it has ended.</summary>
    [Alias("Describe")]
    Task<SessionDescription?> DescribeAsync();

    /// <summary>
    /// Lists the sorted paths of its ephemeral znodes. Leaves out those that the caller may neither read nor
    /// administer. A znode that the session creates or deletes meanwhile may be missing.
    /// </summary>
    /// <param name="limit">The most paths to return.</param>
    [Alias("Ephemerals")]
    Task<string[]> GetEphemeralsAsync(int limit = 10_000);

    /// <summary>
    /// Whether it has ended. To wait for that, use <see cref="SessionGrains.WaitForEndAsync"/>, which also continues
    /// after breaks.
    /// </summary>
    /// <param name="wait">How long to wait for the end before answering false. At most ten seconds count.</param>
    [Alias("HasEnded")]
    Task<bool> HasEndedAsync(TimeSpan wait = default);

    /// <summary>Ends it as its expiry would, and returns when it has ended. You may repeat a failed call.</summary>
    /// <returns>False if it had ended already.</returns>
    /// <exception cref="ZnodeException">
    /// <see cref="CoordErrorCode.NoAuth"/>: the <see cref="CallerCredentials"/> are not an administrator's.
    /// </exception>
    [Alias("End")]
    Task<bool> EndAsync();
}

/// <summary>A session that lives.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Timeout">It expires after this time without a sign of life from its client.</param>
/// <param name="IsLocal">Whether only one member knows it, because it has not written yet.</param>
/// <param name="Connection">Null if its client is not connected to a member that answers.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.SessionDescription")]
public sealed record SessionDescription(
    [property: Id(0)] long Id, [property: Id(1)] TimeSpan Timeout, [property: Id(2)] bool IsLocal,
    [property: Id(3)] SessionConnection? Connection);

/// <summary>The connection of a session.</summary>
/// <param name="Member">The id of the member that serves it.</param>
/// <param name="Address">The client's address and port; null for a session through grains.</param>
/// <param name="Identities">
/// What the client has authenticated as, without the digests of passwords. They carry no permissions. Null unless the
/// caller is an administrator.
/// </param>
[GenerateSerializer]
[Immutable]
[Alias("coord.SessionConnection")]
public sealed record SessionConnection(
    [property: Id(0)] int Member, [property: Id(1)] string? Address, [property: Id(2)] Acl[]? Identities);
