using System.Net;

namespace Orleans.Coord.Postgres;

/// <summary>A row of the table of silos, as it was read. Its times are by the database's clock alone.</summary>
/// <param name="Entry">What Orleans gets.</param>
/// <param name="Label">Null for a silo of 0.6.0.</param>
/// <param name="Renewed">When its silo has last renewed it.</param>
/// <param name="Age">How long before the read that was.</param>
internal sealed record SiloRow(MembershipEntry Entry, SiloLabel? Label, DateTime Renewed, TimeSpan Age)
{
    /// <summary>How often a silo renews its row, and reads the others.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <summary>A row that is older has no silo that reaches the database.</summary>
    public static readonly TimeSpan Lifetime = 3 * Period;

    public SiloAddress Silo => Entry.SiloAddress;

    public IPEndPoint Endpoint => Silo.Endpoint;

    /// <summary>Whether its silo has neither left nor been declared dead.</summary>
    public bool IsOpen => Entry.Status != SiloStatus.Dead;

    /// <summary>
    /// Whether its silo is in the cluster, or wants to be, and renews the row. 0.6.0 writes its own clock's time. If
    /// that was far ahead, the row must not live until then.
    /// </summary>
    public bool Lives => Entry.Status is SiloStatus.Joining or SiloStatus.Active && Age.Duration() < Lifetime;

    /// <summary>Whether its silo has had this process's ports, and so its loopback.</summary>
    public bool IsHere =>
        Entry.HostName == Dns.GetHostName() && (Label is null || Label.Process.Network == ProcessMark.Own.Network);

    /// <summary>
    /// Whether its silo is known to have ended, because nobody listens at its port. Its process may live, and be
    /// building the next silo. Without a label, only an address on the loopback is known to be this machine's.
    /// </summary>
    /// <param name="own">This process's address. Clones of a running machine may differ in nothing else.</param>
    public bool HasEndedHere(IPAddress own) => IsOpen && IsHere
        && (IPAddress.IsLoopback(Endpoint.Address) || (Label is not null && Endpoint.Address.Equals(own)))
        && FreePorts.IsFree(Endpoint.Port, ListenAddress.ForProtected(Endpoint.Address));

    /// <summary>Whether its silo and one of this process at an address would each dial their own loopback.</summary>
    public bool IsApartFrom(IPAddress own) =>
        (IPAddress.IsLoopback(own) || IPAddress.IsLoopback(Endpoint.Address)) && !IsHere;

    public override string ToString() => $"the process on {Entry.HostName} at {Endpoint}";
}
