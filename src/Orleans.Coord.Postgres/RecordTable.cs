using System.Globalization;
using System.Security.Cryptography;
using Npgsql;
using Orleans.Coord.Grains.Owner;
using Orleans.Storage;

namespace Orleans.Coord.Postgres;

/// <summary>
/// The table <c>coord_record</c> as the grain storage of the log. Each call is one statement. The primary key lets one
/// of two writers create a record, never both.
/// </summary>
/// <param name="database">Has the table.</param>
/// <param name="serviceId">Whose records they are.</param>
internal sealed class RecordTable(Database database, string serviceId) : IGrainStorage
{
    /// <summary>
    /// After so many commits the head moves to a new row. While any transaction is open, each commit passes over all
    /// earlier versions of its row. These take a tenth of a millisecond.
    /// </summary>
    public const int WritesPerRow = 1000;

    private const string Row = "service_id = $1 AND state_name = 'coord.record' AND n0 = 0 AND n1 = $2 AND key = $3";

    // Whatever the server's settings are, the commit is durable, and Database.RunAsync gets its warning.
    private const string Durably =
        "CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) <> '' "
        + "ELSE true END AND set_config('client_min_messages', 'warning', true) <> ''";

    private const string Read =
        $"SELECT pg_is_in_recovery(), payload, version FROM (SELECT 1) AS one LEFT JOIN coord_record ON {Row}";

    private const string Insert =
        "INSERT INTO coord_record (service_id, state_name, n0, n1, key, payload, version) "
        + $"SELECT $1, 'coord.record', 0, $2, $3, $4, $5 WHERE {Durably} ON CONFLICT DO NOTHING";

    private const string Update =
        $"UPDATE coord_record SET payload = $4, version = $6, modified = now() WHERE {Row} AND version = $5 "
        + $"AND {Durably}";

    private const string Delete = $"DELETE FROM coord_record WHERE {Row} AND version = $4";

    /// <summary>Plans the statement of each commit once for a connection. That takes longer than to run it.</summary>
    public static async Task PrepareAsync(NpgsqlConnection connection)
    {
        // Behind a pooler, the next statement may go to a session that does not know what was prepared.
        if (!await Database.IsDirectAsync(connection) || !await Tables.ExistAsync(connection))
        {
            return;
        }

        await using NpgsqlCommand update = Database.Command(connection, Update, "", 0L, "", Array.Empty<byte>(), 0, 0);
        await update.PrepareAsync();
    }

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        database.RunAsync(async connection =>
        {
            await using NpgsqlCommand read = Database.Command(connection, Read, KeyOf(grainId));
            await using NpgsqlDataReader row = await read.ExecuteReaderAsync();
            if (await row.ReadAsync() && row.GetBoolean(0))
            {
                throw Database.AtStandby();
            }

            if (row[1] is not byte[] payload)
            {
                return grainState.RecordExists = false;
            }

            grainState.State = (T)(object)new RecordState { Bytes = payload };
            grainState.ETag = row.GetInt32(2).ToString(CultureInfo.InvariantCulture);
            return grainState.RecordExists = true;
        });

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        byte[] payload = ((RecordState)(object)grainState.State!).Bytes;
        int? known = grainState.ETag is { } etag ? int.Parse(etag, CultureInfo.InvariantCulture) : null;
        int next = NewVersion(known);
        await (known is null
            ? ChangeAsync(Insert, grainId, payload, next)
            : ChangeAsync(Update, grainId, payload, known.Value, next));
        (grainState.ETag, grainState.RecordExists) = (next.ToString(CultureInfo.InvariantCulture), true);
    }

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await ChangeAsync(Delete, grainId, int.Parse(grainState.ETag!, CultureInfo.InvariantCulture));
        (grainState.ETag, grainState.RecordExists) = (null!, false);
    }

    // A counter would repeat its values after the database has gone back, and so let a former owner's write in. 0.6.0
    // counts on from whatever it finds, and half of the range that it uses stays free for that.
    private static int NewVersion(int? known)
    {
        int drawn = RandomNumberGenerator.GetInt32(1, 1 << 29);
        return drawn == known ? drawn + 1 : drawn;
    }

    private async Task ChangeAsync(string statement, GrainId id, params object[] values)
    {
        int rows = await database.RunAsync(async connection =>
        {
            await using NpgsqlCommand change = Database.Command(connection, statement, [.. KeyOf(id), .. values]);
            return await change.ExecuteNonQueryAsync();
        });
        if (rows == 0)
        {
            throw new InconsistentStateException($"The record {id} is not as its writer knew it.");
        }
    }

    // Orleans' ADO.NET provider wrote the rows of earlier releases. It splits a key such as "c++/head" at the plus.
    private object[] KeyOf(GrainId id) => id.TryGetIntegerKey(out long number, out string? rest)
        ? [serviceId, number, rest ?? ""]
        : [serviceId, 0L, id.Key.ToString()!];
}
