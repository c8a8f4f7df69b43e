using System.Data;
using System.Globalization;
using System.Net;
using Npgsql;
using NpgsqlTypes;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Orleans' table of silos in <c>coord_silo</c>. Orleans' own provider reads its statements from a table
/// <c>OrleansQuery</c>, which may belong to another application. The rows have that provider's format.
/// </summary>
/// <param name="database">Has the table.</param>
/// <param name="cluster">Whose silos they are.</param>
internal sealed class MembershipTable(Database database, string cluster) : IMembershipTable
{
    private const string TimeOfVote = "yyyy-MM-dd HH:mm:ss.fff 'GMT'";

    private volatile SiloRow[] _rows = [];

    /// <summary>The rows at the last read of the whole table.</summary>
    public IReadOnlyList<SiloRow> Rows => _rows;

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        ChangeAsync(MembershipStatements.InsertCluster, []);

    public async Task<MembershipTableData> ReadAll() => DataOf(await ReadAllAsync());

    public async Task<MembershipTableData> ReadRow(SiloAddress key) =>
        DataOf(await ReadAsync(MembershipStatements.ReadRow, ValuesOf(key)));

    /// <summary>Renews a silo's row. Returns false if the row is gone, or says that the silo is dead.</summary>
    public Task<bool> RenewAsync(SiloAddress silo, SiloLabel label) =>
        ChangeAsync(MembershipStatements.Renew, [.. ValuesOf(silo), new("SiloName", label.ToString())]);

    /// <summary>Deletes a dead silo's row.</summary>
    public Task DeleteAsync(SiloAddress silo) => ChangeAsync(MembershipStatements.Delete, ValuesOf(silo));

    /// <summary>Declares silos dead without a vote, and returns their rows as they were.</summary>
    /// <param name="hasEnded">Chooses among the rows that are not dead.</param>
    public async Task<List<SiloRow>> DeclareDeadAsync(Func<SiloRow, bool> hasEnded)
    {
        List<SiloRow> ended = [];
        while (await ReadAllAsync() is var (rows, version)
            && rows.FirstOrDefault(one => one.IsOpen && hasEnded(one)) is { } row)
        {
            // If another silo has changed the table in the meantime, the next round reads what it wrote.
            var dead = new MembershipEntry
            {
                SiloAddress = row.Silo, Status = SiloStatus.Dead, SuspectTimes = row.Entry.SuspectTimes,
            };
            if (await UpdateRow(dead, version.VersionEtag, version.Next()))
            {
                ended.Add(row);
            }
        }

        return ended;
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => ChangeAsync(
        MembershipStatements.Insert,
        [
            .. ValuesOf(entry, tableVersion), new("SiloName", entry.SiloName), new("HostName", entry.HostName),
            new("ProxyPort", (object)entry.ProxyPort), Time("StartTime", entry.StartTime),
        ]);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        string votes = string.Join('|', (entry.SuspectTimes ?? []).Select(static vote =>
            $"{vote.Item1.ToParsableString()},{vote.Item2.ToString(TimeOfVote, CultureInfo.InvariantCulture)}"));
        return ChangeAsync(MembershipStatements.Update, [.. ValuesOf(entry, tableVersion), new("SuspectTimes", votes)]);
    }

    // RowKeeper does this, also while Orleans backs off.
    public Task UpdateIAmAlive(MembershipEntry entry) => Task.CompletedTask;

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        ChangeAsync(MembershipStatements.DeleteDefunct, [Time("IAmAliveTime", beforeDate.UtcDateTime)]);

    public Task DeleteMembershipTableEntries(string clusterId) =>
        new MembershipTable(database, clusterId).ChangeAsync(MembershipStatements.DeleteCluster, []);

    // The type is named, because an application may have switched Npgsql to its legacy timestamps.
    private static NpgsqlParameter Time(string name, DateTime utc) =>
        new(name, NpgsqlDbType.TimestampTz) { Value = DateTime.SpecifyKind(utc, DateTimeKind.Utc) };

    private static NpgsqlParameter[] ValuesOf(SiloAddress silo) =>
    [
        new("Address", silo.Endpoint.Address.ToString()), new("Port", (object)silo.Endpoint.Port),
        new("Generation", (object)silo.Generation),
    ];

    private static NpgsqlParameter[] ValuesOf(MembershipEntry entry, TableVersion next) =>
    [
        .. ValuesOf(entry.SiloAddress), new("Status", (object)(int)entry.Status),
        new("Version", (object)int.Parse(next.VersionEtag, CultureInfo.InvariantCulture)),
    ];

    private static MembershipTableData DataOf((SiloRow[] Rows, TableVersion Version) table) =>
        new([.. table.Rows.Select(row => Tuple.Create(row.Entry, table.Version.VersionEtag))], table.Version);

    private static SiloRow RowOf(NpgsqlDataReader row)
    {
        MembershipEntry entry = EntryOf(row);
        SiloLabel? label = SiloLabel.Parse(entry.SiloName);
        DateTime renewed = row.GetDateTime("IAmAliveTime").ToUniversalTime();
        TimeSpan age = row.GetDateTime("Now").ToUniversalTime() - renewed;

        // Orleans compares the time with this machine's clock, and expects a silo's name to stay.
        entry.IAmAliveTime = DateTime.UtcNow - age;
        entry.SiloName = label is null ? entry.SiloName : (label with { Session = 0 }).ToString();
        return new(entry, label, renewed, age);
    }

    private static MembershipEntry EntryOf(NpgsqlDataReader row) => new()
    {
        SiloAddress = SiloAddress.New(
            IPAddress.Parse(row.GetString("Address")), row.GetInt32("Port"), row.GetInt32("Generation")),
        SiloName = row.GetString("SiloName"),
        HostName = row.GetString("HostName"),
        Status = (SiloStatus)row.GetInt32("Status"),
        ProxyPort = row.GetInt32("ProxyPort"),
        StartTime = row.GetDateTime("StartTime").ToUniversalTime(),
        SuspectTimes =
        [
            .. (row["SuspectTimes"] as string ?? "").Split('|', StringSplitOptions.RemoveEmptyEntries)
                .Select(static vote => vote.Split(','))
                .Select(static vote => Tuple.Create(
                    SiloAddress.FromParsableString(vote[0]),
                    DateTime.ParseExact(
                        vote[1], TimeOfVote, CultureInfo.InvariantCulture,
                        DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal))),
        ],
    };

    private async Task<(SiloRow[] Rows, TableVersion Version)> ReadAllAsync()
    {
        (SiloRow[] rows, TableVersion version) = await ReadAsync(MembershipStatements.ReadAll, []);
        if (rows.Length == 0)
        {
            // A test suite may have emptied all tables. Without the cluster's row, no silo could join or leave.
            await InitializeMembershipTable(tryInitTableVersion: true);
        }

        return (_rows = rows, version);
    }

    private Task<(SiloRow[] Rows, TableVersion Version)> ReadAsync(string statement, NpgsqlParameter[] values) =>
        database.RunAsync(async connection =>
        {
            await using NpgsqlCommand command = Command(connection, statement, values);
            await using NpgsqlDataReader row = await command.ExecuteReaderAsync();
            List<SiloRow> silos = [];
            var version = new TableVersion(0, "0");
            while (await row.ReadAsync())
            {
                int number = row.GetInt32("Version");
                version = new TableVersion(number, number.ToString(CultureInfo.InvariantCulture));
                if (row["Address"] is string)
                {
                    silos.Add(RowOf(row));
                }
            }

            return (silos.ToArray(), version);
        });

    private Task<bool> ChangeAsync(string statement, NpgsqlParameter[] values) =>
        database.RunAsync(async connection =>
        {
            await using NpgsqlCommand command = Command(connection, statement, values);
            return await command.ExecuteScalarAsync() is 1;
        });

    private NpgsqlCommand Command(NpgsqlConnection connection, string statement, NpgsqlParameter[] values)
    {
        NpgsqlCommand command = Database.Command(connection, statement);
        command.Parameters.Add(new("DeploymentId", cluster));
        command.Parameters.AddRange(values);
        return command;
    }
}
