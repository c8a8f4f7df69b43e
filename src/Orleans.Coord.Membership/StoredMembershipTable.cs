using System.Globalization;

namespace Orleans.Coord.Grains.Clustering;

/// <summary>
/// Orleans' membership over a store that holds the whole table. An update succeeds only if the table and the row are
/// still as the caller read them.
/// </summary>
/// <param name="store">The table.</param>
/// <param name="self">The silo that uses it; null for other callers.</param>
internal sealed class StoredMembershipTable(ISiloTableStore store, ILocalSiloDetails? self = null)
    : IMembershipTable
{
    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        await store.InitializeAsync();
        if (self is not null)
        {
            // Orleans declares the former silos at its address dead too, but with that pause after a conflict. No silo
            // can join meanwhile, and after a crash of all silos each of them has such a row.
            await store.ChangeAsync(table => table.DeclareDead(
                row => self.SiloAddress.IsSuccessorOf(SiloAddress.FromParsableString(row.Address))));
        }
    }

    public async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        SiloTable table = await store.ReadAsync();
        await store.ReadHeartbeatsAsync(table);
        return Find(table, key) is { } row ? new(ToEntry(row), VersionOf(table)) : new(VersionOf(table));
    }

    public async Task<MembershipTableData> ReadAll()
    {
        SiloTable table = await store.ReadAsync();
        await store.ReadHeartbeatsAsync(table);
        return new MembershipTableData([.. table.Silos.Select(ToEntry)], VersionOf(table));
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => store.ChangeAsync(table =>
    {
        if (!IsCurrent(table, tableVersion) || Find(table, entry.SiloAddress) is not null)
        {
            return false;
        }

        table.TrimDefunctRows(entry.StartTime);
        table.Version++;
        table.Silos.Add(ToRow(entry, table.Version));
        return true;
    });

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        store.ChangeAsync(table =>
        {
            if (!IsCurrent(table, tableVersion) || Find(table, entry.SiloAddress) is not { } row || EtagOf(row) != etag)
            {
                return false;
            }

            table.Version++;
            table.Silos[table.Silos.IndexOf(row)] = ToRow(entry, table.Version);
            return true;
        });

    public async Task UpdateIAmAlive(MembershipEntry entry)
    {
        if (await store.TryWriteHeartbeatAsync(entry.SiloAddress.ToParsableString(), entry.IAmAliveTime))
        {
            return;
        }

        await store.ChangeAsync(table =>
        {
            if (Find(table, entry.SiloAddress) is not { } row)
            {
                return false;
            }

            row.Alive = entry.IAmAliveTime;
            return true;
        });
    }

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => store.ChangeAsync(
        table => table.Silos.RemoveAll(row => row.HasEnded(DateTime.UtcNow) && row.LastUpdate() < beforeDate) > 0);

    public Task DeleteMembershipTableEntries(string clusterId) => store.ChangeAsync(table =>
    {
        // The store has the table of this silo's cluster only.
        if (self is not null && clusterId != self.ClusterId)
        {
            return false;
        }

        table.Silos.Clear();
        table.Version++;
        return true;
    });

    private static bool IsCurrent(SiloTable table, TableVersion next) => next.VersionEtag == EtagOf(table);

    private static SiloRow? Find(SiloTable table, SiloAddress silo)
    {
        string address = silo.ToParsableString();
        return table.Silos.Find(row => row.Address == address);
    }

    private static TableVersion VersionOf(SiloTable table) => new(table.Version, EtagOf(table));

    private static string EtagOf(SiloTable table) => table.Version.ToString(CultureInfo.InvariantCulture);

    private static string EtagOf(SiloRow row) => row.Changed.ToString(CultureInfo.InvariantCulture);

    private static Tuple<MembershipEntry, string> ToEntry(SiloRow row) => new(
        new MembershipEntry
        {
            SiloAddress = SiloAddress.FromParsableString(row.Address),
            SiloName = row.Name,
            HostName = row.HostName ?? "",
            Status = row.Status,
            ProxyPort = row.GatewayPort,
            StartTime = row.Started,
            IAmAliveTime = row.Alive,
            SuspectTimes = [.. row.Suspects.Select(
                vote => Tuple.Create(SiloAddress.FromParsableString(vote.By), vote.At))],
        },
        EtagOf(row));

    private static SiloRow ToRow(MembershipEntry entry, int version) => new()
    {
        Address = entry.SiloAddress.ToParsableString(),
        Name = entry.SiloName ?? "",
        HostName = entry.HostName,
        Status = entry.Status,
        GatewayPort = entry.ProxyPort,
        Started = entry.StartTime,
        Alive = entry.IAmAliveTime,
        Suspects = [.. (entry.SuspectTimes ?? []).Select(
            vote => new Suspicion(vote.Item1.ToParsableString(), vote.Item2))],
        Changed = version,
    };
}
