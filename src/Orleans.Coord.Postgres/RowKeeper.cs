using Microsoft.Extensions.Logging;
using Orleans.Coord.Server.Clustered;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Renews one silo's row, and looks at the others, for as long as that silo has a row. Orleans would renew it only once
/// the silo has joined, and after an outage only when a back-off of up to a minute has passed.
/// </summary>
/// <param name="self">The silo.</param>
/// <param name="table">Has the rows.</param>
/// <param name="neighbours">Judges the others.</param>
/// <param name="end">Learns that the silo must join again.</param>
/// <param name="logger">Learns of a join that takes long.</param>
internal sealed partial class RowKeeper(
    SiloAddress self, MembershipTable table, Neighbours neighbours, OrleansEnd end, ILogger logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    // By then Orleans has declared the silos dead that were killed.
    private const int RoundsOfLongJoin = 9;

    private readonly PeriodicTimer _rounds = new(SiloRow.Period);
    private volatile bool _isDisposed;

    /// <summary>What the row says. It may change, because the application's session does.</summary>
    public required Func<SiloLabel> Label { get; init; }

    /// <summary>Runs after each renewal, and must not wait.</summary>
    public Action? Renewed { get; init; }

    private SiloRow[] Others => [.. table.Rows.Where(row => row.Lives && !row.Silo.Equals(self))];

    private bool IsJoining => table.Rows.Any(row => row.Silo.Equals(self) && row.Entry.Status == SiloStatus.Joining);

    /// <summary>
    /// Whether a silo lives, and either it or this one has not joined yet, or it is on another machine's loopback. Each
    /// then misses the other's probes. A vote would end the new one before anybody has read why, or one that serves.
    /// </summary>
    public bool Spares(SiloAddress silo) => Others.Any(row =>
        row.Silo.Equals(silo) && (row.Entry.Status == SiloStatus.Joining || IsJoining || neighbours.IsApart(row)));

    // Orleans inserts the row in the stage before this one, and gives it up in an earlier one.
    public void Participate(ISiloLifecycle observer) => observer.Subscribe(
        nameof(RowKeeper), ServiceLifecycleStage.AfterRuntimeGrainServices + 1,
        _ =>
        {
            Task.Run(RunAsync, CancellationToken.None).Ignore();
            return Task.CompletedTask;
        },
        _ =>
        {
            Dispose();
            return Task.CompletedTask;
        });

    /// <summary>Renews the row now. That is also the quickest way to learn that the others have given it up.</summary>
    public async Task RenewAsync()
    {
        if (!await table.RenewAsync(self, Label()) && !_isDisposed)
        {
            end.Drop(OrleansEnd.DeclaredDead);
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        _rounds.Dispose();
    }

    private async Task RunAsync()
    {
        for (int round = 1; await _rounds.WaitForNextTickAsync(); round++)
        {
            // The log's owner reports a database that is away.
            await RunRoundAsync(round).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RunRoundAsync(int round)
    {
        await RenewAsync();
        Renewed?.Invoke();

        // Two silos may not have seen each other at their starts. After an outage, Orleans reads only much later.
        await table.ReadAll();
        SiloRow[] others = Others;
        if (others.Any(neighbours.MustGiveWay))
        {
            await neighbours.DisplaceAsync();
        }

        if (Array.Find(others, row => neighbours.MustLeaveFor(row, IsJoining)) is { } other)
        {
            end.Drop(neighbours.RefusalBeside(other));
        }

        if (IsJoining && round == RoundsOfLongJoin && others.Length > 0)
        {
            JoinsSlowly(logger, string.Join(", ", others.AsEnumerable()));
        }
    }

    [LoggerMessage(
        1305, LogLevel.Warning,
        "This process cannot join the others until each of them answers it: {Replicas}. Check that all have the "
        + "same key. In Development, a process on the loopback has none")]
    private static partial void JoinsSlowly(ILogger logger, string replicas);
}
