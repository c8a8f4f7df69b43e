using System.ComponentModel;

namespace Orleans.Coord.Grains;

/// <summary>
/// One connection of a session, without a socket. The client makes up a new key for each connection. The grain lives on
/// a silo that has a replica, and that replica serves it. It carries ZooKeeper's protocol: a connect request and its
/// answer, then requests, replies and watch events. A session outlives its connections: a client that loses one
/// continues through another grain, with the session's id and password.
/// <para>
/// For a namespace, its name is the extension of the key, and the grain lives on a silo with one of its members. To
/// address a session by its id, see <see cref="IClientSessionGrain"/>.
/// </para>
/// <para>
/// Any Orleans client can list the keys of all grains. So put a random <see cref="Guid"/> into the request context,
/// under <see cref="CallerCredentials.SecretKey"/>. After the first batch, the grain refuses calls with another one.
/// </para>
/// </summary>
[Alias("coord.ISessionGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISessionGrain : IGrainWithGuidKey
{
    /// <summary>
    /// Takes whole frames, each after its length of four bytes. The very first frame is the connect request. Returns
    /// when there is room for more. The grain ignores a batch that it already has, so you can repeat a failed call.
    /// Await each call: if 16 calls already wait for room, further ones return at once.
    /// </summary>
    /// <param name="number">1 for the first batch, then one more each time. 0 only confirms what was received.</param>
    /// <param name="received">The newest output that the client has. Outputs up to it are dropped.</param>
    /// <param name="frames">At most a few hundred kilobytes, unless a single frame is larger.</param>
    /// <param name="wantsOutput">
    /// Lets the answer wait a few milliseconds for the next output, and carry it. That saves the stream's call.
    /// </param>
    /// <returns>The output that follows <paramref name="received"/>, or one without frames.</returns>
    /// <exception cref="ReplicaRefusedException">The silo does not have this connection, or it has ended.</exception>
    [Alias("Send")]
    [ResponseTimeout("00:00:05")]
    Task<SessionOutput> SendAsync(long number, long received, [Immutable] byte[] frames, bool wantsOutput = false);

    /// <summary>
    /// What the replica sends, in order, except what the answers to batches carry. An output without frames says that
    /// all up to its number were sent. The stream ends when the replica closes the connection. After a break, call it
    /// again with the newest number that you received.
    /// </summary>
    /// <param name="after">The newest output that the client has; 0 for none.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="ReplicaRefusedException">
    /// The silo does not have this connection, or no longer has the output.
    /// </exception>
    [Alias("Receive")]
    IAsyncEnumerable<SessionOutput> ReceiveAsync(long after, CancellationToken cancellationToken = default);

    /// <summary>Closes the connection. The session lives until it expires.</summary>
    [Alias("Close")]
    Task CloseAsync();
}

/// <summary>Frames that one turn of the replica sent to a connection.</summary>
/// <param name="Number">1 for the first, then one more each time.</param>
/// <param name="Frames">Replies and events, each after its length of four bytes.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.SessionOutput")]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct SessionOutput([property: Id(0)] long Number, [property: Id(1)] byte[] Frames)
{
    /// <summary>
    /// A client confirms its outputs each time it has received this many bytes. The silo must not wait for the
    /// confirmation of fewer.
    /// </summary>
    public const int ConfirmBytes = 256 << 10;
}
