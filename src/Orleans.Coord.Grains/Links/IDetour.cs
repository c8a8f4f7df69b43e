using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// A second way to other silos, for when no socket gets through. Only silos with a database have one. Each message
/// that takes it costs the database some transactions.
/// </summary>
internal interface IDetour
{
    /// <summary>Whether a connection takes this way.</summary>
    bool Carries(ConnectionContext connection);

    /// <summary>Whether a connection to a silo takes this way at present.</summary>
    bool LeadsTo(IPEndPoint silo);

    /// <summary>Whether a silo accepts a new connection on this way. Never fails.</summary>
    Task<bool> AnswersAsync(IPEndPoint silo);
}
