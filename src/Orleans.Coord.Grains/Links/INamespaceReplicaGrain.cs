using Orleans.Concurrency;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// The mailbox of a namespace's member. The key names the namespace, the member and its silo. The grain lives only on
/// that silo, and a call fails while the silo is not active.
/// </summary>
[Alias("coord.INamespaceReplicaGrain2")] // 0.5.0 has another grain type for the alias without the 2.
internal interface INamespaceReplicaGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Puts envelopes of the consensus group into the member's mailbox. A sender makes one call at a time, and collects
    /// new envelopes for the next one: Orleans does not keep calls in order, and a reordered envelope would have to be
    /// sent again. The reply also shows the sender that the link works.
    /// </summary>
    /// <param name="from">The sender's replica id.</param>
    /// <param name="incarnation">With the next three, the sender's <see cref="Replication.PeerIdentity"/>.</param>
    /// <param name="generation">Rises each time the sender's data are opened.</param>
    /// <param name="run">Identifies this opening.</param>
    /// <param name="lastIndex">The end of the sender's log at that time.</param>
    /// <param name="envelopes">Each one comes after its length in four bytes, big-endian.</param>
    /// <param name="wantsAcknowledgement">
    /// Lets the reply wait a few milliseconds for the member's acknowledgement of entries. That saves it a call.
    /// </param>
    /// <returns>The member's run in eight bytes, and its envelopes; or null.</returns>
    /// <exception cref="ReplicaRefusedException">
    /// The member is not here, it does not talk to this sender, or the caller is not a silo.
    /// </exception>
    [Alias("ReceiveFrom")]
    [ResponseTimeout("00:00:02")]
    Task<byte[]?> ReceiveAsync(
        byte from, ulong incarnation, long generation, ulong run, long lastIndex, [Immutable] byte[] envelopes,
        bool wantsAcknowledgement = false);

    /// <summary>
    /// Takes envelopes that may be late or lost, and sends no reply. Drops them unless that run of the sender's data is
    /// admitted. A silo of 0.6.0 lacks this call.
    /// </summary>
    [Alias("Tell")]
    [OneWay]
    Task TellAsync(byte from, ulong run, [Immutable] byte[] envelopes);
}
