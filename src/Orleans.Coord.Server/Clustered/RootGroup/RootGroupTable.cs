using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Orleans' membership table in the silos' own group. That group has no quorum before a majority of the silos has
/// started, and none after a majority has stopped. So a start waits for the table, and a stop does not: the last silos
/// leave without a word, and the next ones declare them dead.
/// </summary>
/// <param name="stored">The table in the tree.</param>
/// <param name="untilServed">Waits until the group has a quorum.</param>
/// <param name="stopping">Cancelled when this silo begins to stop.</param>
internal sealed class RootGroupTable(
    IMembershipTable stored, Func<CancellationToken, Task> untilServed, CancellationToken stopping)
    : MembershipTableBase
{
    // Longer than an election, because the leader may be stopping too.
    private static readonly TimeSpan _lastWords = TimeSpan.FromSeconds(3);

    private volatile MembershipTableData _last = new(new TableVersion(0, "0"));
    private volatile bool _hasGivenUp;

    /// <summary>This silo.</summary>
    public required SiloAddress Self { get; init; }

    /// <summary>Learns of outages, and holds back the votes that have waited for their end.</summary>
    public required StaleVotes StaleVotes { get; init; }

    public override async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        while (true)
        {
            await untilServed(stopping);
            try
            {
                await stored.InitializeMembershipTableAsync(tryInitTableVersion, stopping);
                return;
            }
            catch (Exception e) when (!stopping.IsCancellationRequested && e is OperationCanceledException
                or CoordException { Code: CoordErrorCode.ConnectionLoss or CoordErrorCode.SessionExpired })
            {
                // The quorum was lost again.
            }
        }
    }

    public override Task<MembershipTableData> ReadAll() =>
        UnlessGivenUpAsync(async () => _last = await stored.ReadAllAsync(), () => _last);

    public override Task<MembershipTableData> ReadRow(SiloAddress key) => stored.ReadRowAsync(key);

    public override Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        stored.InsertRowAsync(entry, tableVersion);

    // Orleans repeats a failed update for minutes. Only a silo's word that it leaves may go unwritten.
    public override async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        !(IsVote(entry) && StaleVotes.Refuses()) && await UnlessGivenUpAsync(
            () => stored.UpdateRowAsync(entry, etag, tableVersion), () => entry.Status.IsTerminating() && IsOwn(entry));

    public override Task UpdateIAmAlive(MembershipEntry entry) => UnlessGivenUpAsync(
        async () =>
        {
            await stored.UpdateIAmAliveAsync(entry);
            return true;
        },
        static () => true);

    public override Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        stored.CleanupDefunctSiloEntriesAsync(beforeDate);

    public override Task DeleteMembershipTableEntries(string clusterId) =>
        stored.DeleteMembershipTableEntriesAsync(clusterId);

    private bool IsOwn(MembershipEntry entry) => entry.SiloAddress.Equals(Self);

    // An earlier silo at this one's address has ended for sure.
    private bool IsVote(MembershipEntry entry) =>
        !entry.SiloAddress.Endpoint.Equals(Self.Endpoint)
        && entry.SuspectTimes?.Exists(vote => vote.Item1.Equals(Self)) == true;

    private async Task<T> UnlessGivenUpAsync<T>(Func<Task<T>> operation, Func<T> instead)
    {
        if (_hasGivenUp)
        {
            return instead();
        }

        Task<T> running = StaleVotes.ObserveAsync(operation);
        await ((Task)running).WaitAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stopping.IsCancellationRequested)
        {
            return await running;
        }

        await ((Task)running).WaitAsync(_lastWords).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _hasGivenUp |= !running.IsCompletedSuccessfully;
        return running.IsCompletedSuccessfully ? await running : instead();
    }
}
