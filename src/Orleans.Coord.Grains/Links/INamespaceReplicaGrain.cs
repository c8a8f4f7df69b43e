namespace Orleans.Coord.Grains.Links;

/// <summary>A member of a namespace.</summary>
[Alias("coord.INamespaceReplicaGrain")]
internal interface INamespaceReplicaGrain : IReplicaGrain
{
    /// <summary>
    /// <see cref="IReplicaGrain.ReceiveAsync"/>, with the sender's whole <see cref="Replication.PeerIdentity"/>. That
    /// method has half of it in the request context, which Orleans copies and serializes for each call and each reply.
    /// </summary>
    [Alias("ReceiveFrom")]
    [ResponseTimeout("00:00:02")]
    Task ReceiveAsync(
        byte from, ulong incarnation, long generation, ulong run, long lastIndex, [Immutable] byte[] envelopes);
}
