namespace Orleans.Coord.Gateway;

/// <summary>What the four-letter words need to know about the replica. The host collects it in a turn.</summary>
public interface IServerReport
{
    /// <summary>Reads the figures at one moment.</summary>
    /// <param name="parts">Which of the costly parts to include.</param>
    /// <param name="cancellationToken">Cancelled when the client has waited long enough.</param>
    /// <returns>
    /// The figures. While the replica cannot serve, <see cref="ServerStatistics.IsServing"/> is false, and the words
    /// say so, like ZooKeeper's. Null if it can say nothing at all.
    /// </returns>
    ValueTask<ServerStatistics?> ReadAsync(ReportParts parts, CancellationToken cancellationToken);

    /// <summary>Ends a session at an operator's request, as its expiry would.</summary>
    /// <param name="sessionId">The session.</param>
    /// <param name="cancellationToken">Cancelled when the operator has waited long enough.</param>
    /// <returns>False if there is no such session, or if it cannot be ended now.</returns>
    ValueTask<bool> EndSessionAsync(long sessionId, CancellationToken cancellationToken);
}

/// <summary>The parts of a report that take time in proportion to the number of sessions or watches.</summary>
[Flags]
public enum ReportParts
{
    /// <summary>Only the cheap figures.</summary>
    None = 0,

    /// <summary><see cref="ServerStatistics.Sessions"/>.</summary>
    Sessions = 1,

    /// <summary><see cref="ServerStatistics.Watches"/>.</summary>
    Watches = 2,

    /// <summary><see cref="ServerStatistics.Digests"/>.</summary>
    Digests = 4,

    /// <summary><see cref="ServerStatistics.Elections"/>.</summary>
    Elections = 8,

    /// <summary><see cref="ServerStatistics.SlowRequests"/>.</summary>
    SlowRequests = 16,

    /// <summary>The figures of the quotas, in <see cref="ServerStatistics.Figures"/>.</summary>
    Quotas = 32,
}
