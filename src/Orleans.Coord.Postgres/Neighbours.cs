using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Judges the other rows of the table of silos where Orleans would judge wrongly. Orleans takes an address for a
/// process, and a silo that it cannot reach for a dead one.
/// </summary>
/// <param name="table">Has the rows.</param>
/// <param name="plan">This silo.</param>
/// <param name="logger">Learns who gives way.</param>
internal sealed partial class Neighbours(MembershipTable table, ReplicaPlan plan, ILogger logger)
{
    private readonly ConcurrentQueue<long> _leftSessions = [];

    /// <summary>The sessions of the processes that were found gone. It returns each only once.</summary>
    public IEnumerable<long> TakeLeftSessions()
    {
        while (_leftSessions.TryDequeue(out long session))
        {
            yield return session;
        }
    }

    /// <summary>Clears the way for a new silo of this process.</summary>
    /// <exception cref="StartupException">A silo lives that it could never reach.</exception>
    public async Task MakeRoomAsync(CancellationToken cancelled)
    {
        // A debugger kills its program, and the next start has another port. Orleans would wait 20 s for the old one.
        foreach (SiloRow ended in await table.DeclareDeadAsync(static row => row.HasEndedHere))
        {
            if (ended.Label is { Session: not 0, Process.IsGone: true } label)
            {
                _leftSessions.Enqueue(label.Session);
            }
        }

        await DisplaceAsync();
        if (await FindRenewingAsync(IsInTheWay, SiloRow.Lifetime, cancelled) is { } other)
        {
            throw new StartupException(RefusalBeside(other));
        }
    }

    /// <summary>Declares the silos dead that must give way to this one. Each then gives up the log by itself.</summary>
    public async Task DisplaceAsync()
    {
        foreach (SiloRow displaced in await table.DeclareDeadAsync(MustGiveWay))
        {
            Displaces(logger, displaced);
        }
    }

    /// <summary>
    /// Whether a new silo may have this address. Of two silos with one address, Orleans ends the one that has started
    /// first. But two containers on two machines often have the same.
    /// </summary>
    public async Task<bool> IsFreeAsync(SiloAddress own, CancellationToken cancelled)
    {
        // Most often, the row is that of a container that has crashed. So one overdue renewal counts as its end.
        SiloRow? living = await FindRenewingAsync(
            row => row.IsOpen && row.Endpoint.Equals(own.Endpoint), 1.5 * SiloRow.Period, cancelled);

        // The generation comes from the silo's clock. To Orleans, a later one at this address is this silo's successor.
        return living is null
            && !table.Rows.Any(row => row.Endpoint.Equals(own.Endpoint) && row.Silo.Generation >= own.Generation);
    }

    /// <summary>Whether a silo is on a loopback that is not this one's, or the other way round, and stays.</summary>
    public bool IsInTheWay(SiloRow row) => row.IsOpen && row.IsApartFrom(plan.Address) && !MustGiveWay(row);

    /// <summary>Whether a silo runs in Development on another machine's loopback, and this one does not.</summary>
    public bool MustGiveWay(SiloRow row) =>
        row is { IsOpen: true, Label.GivesWay: true } && !plan.GivesWay && row.IsApartFrom(plan.Address);

    /// <summary>Why this silo cannot run beside one that <see cref="IsInTheWay"/>.</summary>
    public string RefusalBeside(SiloRow other) =>
        $"A replica of '{plan.Name}' runs on {other.Entry.HostName} at {other.Endpoint}, and this one would be at "
        + $"{plan.Address}, so they cannot reach each other. " + plan switch
        {
            { IsProgram: true } => "Give each silo its address on the network with Coord:SiloAddress.",
            { GivesWay: true } => "In Development, replicas stay on the loopback. Check that the connection string is "
                + "not that of production. Give each developer a database or a CoordPostgresOptions.Name. For replicas "
                + "in several containers, choose another environment, or set CoordPostgresOptions.Address.",
            _ => "Stop the one on the loopback, or give it another CoordPostgresOptions.Address or Name.",
        };

    // A young row proves nothing, because its process may just have been killed. So this waits until one of the rows
    // is renewed, or until all have reached the limit.
    private async Task<SiloRow?> FindRenewingAsync(
        Func<SiloRow, bool> isWanted, TimeSpan limit, CancellationToken cancelled)
    {
        Dictionary<SiloAddress, DateTime> firstSeen = [];
        while (true)
        {
            await table.ReadAll().WaitAsync(cancelled);
            SiloRow[] young = [.. table.Rows.Where(row => isWanted(row) && row.IsYoungerThan(limit))];
            if (young.Length == 0)
            {
                return null;
            }

            foreach (SiloRow row in young)
            {
                if (!firstSeen.TryAdd(row.Silo, row.Renewed) && row.Renewed > firstSeen[row.Silo])
                {
                    return row;
                }
            }

            await Task.Delay(SiloRow.Period / 10, cancelled);
        }
    }

    [LoggerMessage(
        1304, LogLevel.Warning,
        "This replica takes the place of {Replica}, which runs in Development on another machine's loopback. Its "
        + "locks pass on when its session has expired. Give each developer a database or a CoordPostgresOptions.Name")]
    private static partial void Displaces(ILogger logger, SiloRow replica);
}
