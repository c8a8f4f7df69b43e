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

    private volatile MembershipEntry[] _rows = [];

    /// <summary>The rows at the last read of the whole table.</summary>
    public IReadOnlyList<MembershipEntry> Rows => _rows;

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        ChangeAsync(MembershipStatements.InsertCluster, []);

    public async Task<MembershipTableData> ReadAll()
    {
        MembershipTableData table = await ReadAsync(MembershipStatements.ReadAll, []);
        _rows = [.. table.Members.Select(static row => row.Item1)];
        return table;
    }

    public Task<MembershipTableData> ReadRow(SiloAddress key) =>
        ReadAsync(MembershipStatements.ReadRow, ValuesOf(key));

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

    public Task UpdateIAmAlive(MembershipEntry entry) => ChangeAsync(
        MembershipStatements.UpdateAlive, [.. ValuesOf(entry.SiloAddress), Time("IAmAliveTime", entry.IAmAliveTime)]);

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
        Time("IAmAliveTime", entry.IAmAliveTime),
        new("Version", (object)int.Parse(next.VersionEtag, CultureInfo.InvariantCulture)),
    ];

    private static MembershipEntry EntryOf(NpgsqlDataReader row) => new()
    {
        SiloAddress = SiloAddress.New(
            IPAddress.Parse(row.GetString("Address")), row.GetInt32("Port"), row.GetInt32("Generation")),
        SiloName = row.GetString("SiloName"),
        HostName = row.GetString("HostName"),
        Status = (SiloStatus)row.GetInt32("Status"),
        ProxyPort = row.GetInt32("ProxyPort"),
        StartTime = row.GetDateTime("StartTime").ToUniversalTime(),
        IAmAliveTime = row.GetDateTime("IAmAliveTime").ToUniversalTime(),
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

    private Task<MembershipTableData> ReadAsync(string statement, NpgsqlParameter[] values) =>
        database.RunAsync(async connection =>
        {
            await using NpgsqlCommand command = Command(connection, statement, values);
            await using NpgsqlDataReader row = await command.ExecuteReaderAsync();
            List<Tuple<MembershipEntry, string>> silos = [];
            var version = new TableVersion(0, "0");
            while (await row.ReadAsync())
            {
                int number = row.GetInt32("Version");
                version = new TableVersion(number, number.ToString(CultureInfo.InvariantCulture));
                if (row["Address"] is string)
                {
                    silos.Add(new(EntryOf(row), version.VersionEtag));
                }
            }

            return new MembershipTableData(silos, version);
        });

    private Task<bool> ChangeAsync(string statement, NpgsqlParameter[] values) =>
        database.RunAsync(async connection =>
        {
            await using NpgsqlCommand command = Command(connection, statement, values);
            return await command.ExecuteScalarAsync() is 1;
        });

    private NpgsqlCommand Command(NpgsqlConnection connection, string statement, NpgsqlParameter[] values)
    {
        var command = new NpgsqlCommand(statement, connection) { Parameters = { new("DeploymentId", cluster) } };
        command.Parameters.AddRange(values);
        return command;
    }
}
