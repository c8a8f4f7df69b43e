using System.ComponentModel;

namespace Orleans.Coord.Grains;

/// <summary>
/// One member of the consensus group. The key is its replica id. If another member's silo runs it, the bits above hold
/// that member's id. The grain lives only on the silo that owns the member's data. A call fails while no such silo is
/// active.
/// </summary>
[Alias("coord.IReplicaGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IReplicaGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// With this key of the request context, a caller of <see cref="DescribeAsync"/> names the first voters of its
    /// group, one byte each.
    /// </summary>
    const string VotersKey = "coord.voters";

    /// <summary>What <see cref="DescribeAsync"/> answers if the member does not belong to those voters.</summary>
    const string OtherGroup = "other group";

    /// <summary>
    /// Puts envelopes of the consensus group into the member's mailbox. A sender makes one call at a time, and collects
    /// new envelopes for the next one: Orleans does not keep calls in order, and a reordered envelope would have to be
    /// sent again. The reply also shows the sender that the link works.
    /// </summary>
    /// <param name="from">The sender's replica id.</param>
    /// <param name="incarnation">Identifies the sender's data. The member refuses other data under the same id.</param>
    /// <param name="generation">
    /// Rises each time the sender's data are opened. The member refuses messages of an earlier generation.
    /// </param>
    /// <param name="envelopes">Each one comes after its length in four bytes, big-endian.</param>
    /// <exception cref="ReplicaRefusedException">
    /// The member is not here, it does not talk to this sender, or the caller is not a silo.
    /// </exception>
    [Alias("Receive")]
    [ResponseTimeout("00:00:02")]
    Task ReceiveAsync(byte from, ulong incarnation, long generation, [Immutable] byte[] envelopes);

    /// <summary>
    /// The member's line in <c>/zookeeper/config</c>, <c>server.ID=host:port:port:observer;host:port</c>: its silo's
    /// address, and the one for clients.
    /// </summary>
    /// <exception cref="ReplicaRefusedException">The member is not here.</exception>
    [Alias("Describe")]
    [ResponseTimeout("00:00:02")]
    Task<string> DescribeAsync();
}
