using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// Where a silo's log is: on the members' disks, or in a store with one owner. <see cref="SiloComposition"/> calls the
/// methods in the order in which they stand here.
/// </summary>
internal interface ILogPlace : IAsyncDisposable
{
    /// <summary>The replica that runs in this silo; null while another silo owns the log.</summary>
    RunningSilo? Replica { get; }

    /// <summary>The port for clients; null if there is none.</summary>
    GatewayServer? Gateway { get; }

    /// <summary>Completes with the reason if this silo can no longer serve the log.</summary>
    Task<Exception> Failure { get; }

    /// <summary>Takes what belongs to this silo alone, such as its data directory. Nothing listens yet.</summary>
    Task OpenAsync();

    /// <summary>Opens the admin port, and the links to other members. Orleans has not started yet.</summary>
    Task StartAsync(CancellationToken cancelled);

    /// <summary>Opens the port for clients, and returns when they are served.</summary>
    /// <returns>The newest zxid and the number of znodes, if this silo keeps a tree of its own.</returns>
    Task<(long Zxid, int Znodes)?> ServeAsync(CancellationToken cancelled);

    /// <summary>Hands leadership or the log over, and closes the clients' connections. Orleans still runs.</summary>
    Task CloseClientsAsync();
}
