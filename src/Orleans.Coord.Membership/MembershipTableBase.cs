namespace Orleans.Coord.Grains.Clustering;

/// <summary>
/// Gives our tables the methods that Orleans calls today, so that none depends on those that it has marked obsolete.
/// Cancellation ends only the caller's wait, because a write that is under way cannot be taken back.
/// </summary>
internal abstract class MembershipTableBase : IMembershipTable
{
    public abstract Task InitializeMembershipTable(bool tryInitTableVersion);

    public abstract Task<MembershipTableData> ReadAll();

    public abstract Task<MembershipTableData> ReadRow(SiloAddress key);

    public abstract Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion);

    public abstract Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion);

    public abstract Task UpdateIAmAlive(MembershipEntry entry);

    public abstract Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate);

    public abstract Task DeleteMembershipTableEntries(string clusterId);

    public Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken) =>
        Begin(() => InitializeMembershipTable(tryInitTableVersion), cancellationToken).WaitAsync(cancellationToken);

    public Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken) =>
        Begin(ReadAll, cancellationToken).WaitAsync(cancellationToken);

    public Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken) =>
        Begin(() => ReadRow(key), cancellationToken).WaitAsync(cancellationToken);

    public Task<bool> InsertRowAsync(
        MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken) =>
        Begin(() => InsertRow(entry, tableVersion), cancellationToken).WaitAsync(cancellationToken);

    public Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken) =>
        Begin(() => UpdateRow(entry, etag, tableVersion), cancellationToken).WaitAsync(cancellationToken);

    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken) =>
        Begin(() => UpdateIAmAlive(entry), cancellationToken).WaitAsync(cancellationToken);

    public Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken) =>
        Begin(() => CleanupDefunctSiloEntries(beforeDate), cancellationToken).WaitAsync(cancellationToken);

    public Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken) =>
        Begin(() => DeleteMembershipTableEntries(clusterId), cancellationToken).WaitAsync(cancellationToken);

    private static T Begin<T>(Func<T> operation, CancellationToken cancelled)
        where T : Task
    {
        cancelled.ThrowIfCancellationRequested();
        T running = operation();
        // It may fail when nobody waits for it any more.
        running.Ignore();
        return running;
    }
}
