namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>What <see cref="CallJudge"/> remembers from the messages of one client's connection.</summary>
/// <param name="gateways">The silos that all clients together may name.</param>
internal sealed class ClientClaims(NamedGateways gateways)
{
    public NamedGateways Gateways { get; } = gateways;

    /// <summary>The name in the client's greeting.</summary>
    public GrainId Name { get; set; }

    /// <summary>The address of a silo that was admitted last, as on the wire.</summary>
    public byte[]? Gateway { get; set; }

    /// <summary>The interface of the grain that the last header names.</summary>
    public Type? Target { get; set; }

    /// <summary>About how much of the heap the judged messages will take, once Orleans has decoded them.</summary>
    public long HeapBytes { get; set; }
}
