namespace Orleans.Coord.Grains;

/// <summary>
/// Lets an <see cref="ISessionGrain"/> carry a socket that another silo has accepted. Its batches and outputs are then
/// the socket's bytes, which need not be whole frames. An empty batch says that the client has closed its half.
/// </summary>
[Alias("coord.ISocketSessionGrain")]
internal interface ISocketSessionGrain : IGrainWithGuidKey
{
    /// <summary>
    /// Connects to the gateway of this silo's replica. Only silos may call it, because they name the client's
    /// identities. It counts as batch 1, so a grain that has missed this call refuses all of the client's bytes.
    /// </summary>
    /// <exception cref="SiloUnavailableException">No replica of that tree serves on this silo.</exception>
    [Alias("Open")]
    [ResponseTimeout("00:00:03")]
    Task OpenAsync(CarriedSocket socket);
}

/// <summary>Whose socket a session grain carries.</summary>
/// <param name="Space">The namespace's id, because a later one may have the same name; 0 for the default tree.</param>
/// <param name="Address">The client's address and port.</param>
/// <param name="Identities">What its connection proves.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.CarriedSocket")]
internal sealed record CarriedSocket(
    [property: Id(0)] long Space, [property: Id(1)] string Address,
    [property: Id(2)] (string Scheme, string Id)[] Identities)
{
    /// <summary>
    /// The carrying silo confirms outputs after so many bytes, and the grain waits for that. It is less than for a
    /// session, because no budget counts these bytes.
    /// </summary>
    public const int ConfirmBytes = 64 << 10;
}
