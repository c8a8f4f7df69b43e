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
    private static readonly TimeSpan _pause = SiloRow.Period / 10;

    private readonly ConcurrentQueue<long> _leftSessions = [];
    private bool _hasStarted;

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
        // Only a first start judges other processes. Two clones that look alike would otherwise end each other in turn.
        foreach (SiloRow ended in await table.DeclareDeadAsync(
            row => (!_hasStarted || row.Label?.Process == ProcessMark.Own) && row.HasEndedHere(plan.Address)))
        {
            // Such a clone would also seem gone while it holds its locks. So in production they wait for the time-out.
            if (ended.Label is { GivesWay: true, Session: not 0, Process.IsGone: true } label)
            {
                _leftSessions.Enqueue(label.Session);
            }
        }

        _hasStarted = true;
        await DisplaceAsync();
        if (await OutwaitAsync(IsInTheWay, SiloRow.Lifetime, cancelled) is { } other)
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
        if (await OutwaitAsync(row => row.Endpoint.Equals(own.Endpoint), 1.5 * SiloRow.Period, cancelled) is { } twin)
        {
            SharesAddress(logger, plan.Port == 0 && !plan.IsProgram ? LogLevel.Debug : LogLevel.Warning, twin);
            return false;
        }

        // The generation comes from a silo's clock, which may have been ahead. To Orleans, even a dead silo with a
        // later one at this address is this silo's successor.
        foreach (SiloRow later in table.Rows.Where(
            row => !row.IsOpen && row.Endpoint.Equals(own.Endpoint) && row.Silo.Generation > own.Generation))
        {
            await table.DeleteAsync(later.Silo);
        }

        return !table.Rows.Any(row => row.Silo.Equals(own));
    }

    /// <summary>Whether this silo must give up its place, because of another one that lives.</summary>
    /// <param name="other">The other one.</param>
    /// <param name="isJoining">Whether this one has not joined yet.</param>
    public bool MustLeaveFor(SiloRow other, bool isJoining) =>
        IsInTheWay(other) && (isJoining || (plan.GivesWay && other.Label?.GivesWay != true));

    /// <summary>Whether no probe can reach a silo, so that missed ones say nothing about it.</summary>
    public bool IsApart(SiloRow row) => row.IsApartFrom(plan.Address);

    /// <summary>Whether a silo is on a loopback that is not this one's, or the other way round, and stays.</summary>
    public bool IsInTheWay(SiloRow row) => row.IsOpen && IsApart(row) && !MustGiveWay(row);

    /// <summary>Whether a silo runs in Development on another machine's loopback, and this one does not.</summary>
    public bool MustGiveWay(SiloRow row) =>
        row is { IsOpen: true, Label.GivesWay: true } && !plan.GivesWay && IsApart(row);

    /// <summary>Why this silo cannot run beside one that <see cref="IsInTheWay"/>.</summary>
    public string RefusalBeside(SiloRow other) =>
        $"A process of '{plan.Name}' runs on {other.Entry.HostName} at {other.Endpoint}, and this one would be at "
        + $"{plan.Address}, so they cannot reach each other. " + plan switch
        {
            { IsProgram: true } => "Give each silo its address on the network with Coord:SiloAddress.",
            { GivesWay: true } => "In Development, processes stay on the loopback. Check that the connection string is "
                + "not that of production. Give each developer a database or a CoordPostgresOptions.Name. For "
                + "processes in several containers, choose another environment, or set CoordPostgresOptions.Address.",
            _ => "Stop the one on the loopback, or give it another CoordPostgresOptions.Address or Name.",
        };

    // A row's age proves nothing. A young one's process may just have been killed, and an old one's may have found the
    // database away. So this watches the rows. It returns one that is renewed, or else declares them all dead.
    private async Task<SiloRow?> OutwaitAsync(
        Func<SiloRow, bool> isWanted, TimeSpan patience, CancellationToken cancelled)
    {
        await table.ReadAll().WaitAsync(cancelled);
        Dictionary<SiloAddress, DateTime> watched = table.Rows.Where(row => row.IsOpen && isWanted(row))
            .ToDictionary(static row => row.Silo, static row => row.Renewed);

        // The pauses are counted, because the time in which the database is slow is no silo's fault.
        for (TimeSpan waited = TimeSpan.Zero; waited < patience; waited += _pause)
        {
            SiloRow[] open = [.. table.Rows.Where(row => row.IsOpen && watched.ContainsKey(row.Silo))];
            if (open.Length == 0)
            {
                return null;
            }

            if (Array.Find(open, row => row.Renewed != watched[row.Silo]) is { } living)
            {
                return living;
            }

            await Task.Delay(_pause, cancelled);
            await table.ReadAll().WaitAsync(cancelled);
        }

        await table.DeclareDeadAsync(
            row => watched.TryGetValue(row.Silo, out DateTime renewed) && row.Renewed == renewed);
        return table.Rows.FirstOrDefault(row => row.IsOpen && watched.ContainsKey(row.Silo));
    }

    [LoggerMessage(
        EventId = 1306,
        Message = "This process takes another port, because {Replica} has the same address and port. If they "
            + "should connect directly, give each the address at which the others reach it")]
    private static partial void SharesAddress(ILogger logger, LogLevel level, SiloRow replica);

    [LoggerMessage(
        1304, LogLevel.Warning,
        "This process takes the place of {Replica}, which runs in Development on another machine's loopback. Its "
        + "locks pass on when its session has expired. Give each developer a database or a CoordPostgresOptions.Name")]
    private static partial void Displaces(ILogger logger, SiloRow replica);
}
