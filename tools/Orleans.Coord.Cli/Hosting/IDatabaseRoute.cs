using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Cli;

/// <summary>Opens the way of <c>--database</c>. The program brings it, because the commands have no driver.</summary>
/// <param name="connectionString">The database.</param>
/// <param name="application">The name of one of its trees; null if the user has given none.</param>
/// <exception cref="CliException">The database cannot be used, or has no such tree.</exception>
internal delegate Task<IDatabaseRoute> OpenDatabase(string connectionString, string? application);

/// <summary>Leads through a database to whichever silo owns the log that is kept there.</summary>
internal interface IDatabaseRoute : IAsyncDisposable
{
    /// <summary>The owner's address when this route was opened. It only names the server.</summary>
    IPEndPoint Owner { get; }

    /// <summary>A connection that speaks ZooKeeper's protocol.</summary>
    /// <exception cref="IOException">No owner takes it.</exception>
    Task<Socket> ConnectAsync(CancellationToken cancelled);
}
