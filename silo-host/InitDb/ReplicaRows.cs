using System.Globalization;
using Npgsql;
using Orleans.Coord.Migration.Replicas;
using Orleans.Coord.Postgres;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost.InitDb;

/// <summary>
/// Moves the rows of the replicas that 0.4.0 kept with <c>Storage=GrainStorage</c> to one owner's log. That is one
/// transaction, so it happens as a whole or not at all. The old rows stay, under another state name.
/// </summary>
internal static class ReplicaRows
{
    private const string InUse = "service_id = $1 AND state_name = 'coord.record'";

    // A running silo renews its row every five seconds.
    private const string Running =
        "SELECT min(name) FROM coord_silo WHERE cluster_id = $1 AND status <> 6 "
        + "AND abs(extract(epoch FROM now() - alive)) < 30";

    private const string SetAside =
        $"UPDATE coord_record SET state_name = 'coord.replica' WHERE {InUse} AND key LIKE $2 || '%' "
        + "RETURNING key, payload";

    private const string Insert =
        "INSERT INTO coord_record (service_id, state_name, n0, n1, key, payload, version) "
        + "VALUES ($1, 'coord.record', 0, 0, $2, $3, 0) ON CONFLICT DO NOTHING";

    /// <summary>Moves the tree in the caller's transaction. Returns what happened; null without replicas.</summary>
    /// <exception cref="StartupException">The tree cannot be moved. The caller must not commit.</exception>
    public static async Task<string?> MoveAsync(NpgsqlConnection connection, string clusterId)
    {
        List<string> heads = await LockHeadsAsync(connection, clusterId);
        if (heads.Count == 0)
        {
            return null;
        }

        // Running replicas would go on confirming sessions that the owner ends.
        await using NpgsqlCommand running = Command(connection, Running, clusterId);
        if (await running.ExecuteScalarAsync() is string silo)
        {
            throw new StartupException(
                $"The silo {silo} still runs its replica, so nothing was changed. Stop all silos, and run init-db "
                + "again. If a silo was killed, wait for 30 s first.");
        }

        // Reading a large tree takes longer than a turn may otherwise be idle.
        await Database.AskAsync(connection, "SET LOCAL idle_in_transaction_session_timeout = 0");
        StoredReplica? newest = null;
        foreach (string head in heads)
        {
            StoredReplica replica = await SetAsideAsync(connection, clusterId, head[..head.IndexOf('/')]);
            newest = newest?.OrNewer(replica) ?? replica;
        }

        foreach ((string name, byte[] bytes) in newest!.ToOwnersLog(clusterId).All)
        {
            if (!await TryInsertAsync(connection, clusterId, $"{clusterId}/{name}", bytes))
            {
                throw new StartupException(
                    "The database has both replicas and an owner's log, so nothing was changed. Delete the rows of "
                    + $"the tree that you do not want (coord_record, keys ID/... or {clusterId}/...).");
            }
        }

        // A silo of 0.4.0 that is started by mistake stops at this head. Without one, it would begin an empty tree.
        foreach (string head in heads)
        {
            await TryInsertAsync(connection, clusterId, head, "moved by init-db"u8.ToArray());
        }

        CoordStateMachine tree = newest.Saved.Machine;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"moved the tree of replica {newest.Id}, the newest of {heads.Count}: {tree.ZnodeCount} znodes up to zxid "
            + $"0x{tree.LastApplied:x}. MaxTreeBytes must be above {tree.MemoryBytes}. When the silos serve, you can "
            + $"DELETE FROM coord_record WHERE state_name = 'coord.replica'");
    }

    private static async Task<List<string>> LockHeadsAsync(NpgsqlConnection connection, string clusterId)
    {
        var heads = new List<string>();
        await using NpgsqlCommand command =
            Command(connection, Tables.ReplicaHeads + " ORDER BY key FOR UPDATE", clusterId);
        await using NpgsqlDataReader rows = await command.ExecuteReaderAsync();
        while (await rows.ReadAsync())
        {
            heads.Add(rows.GetString(0));
        }

        return heads;
    }

    private static async Task<StoredReplica> SetAsideAsync(NpgsqlConnection connection, string clusterId, string id)
    {
        var records = new MemoryRecords();
        await using NpgsqlCommand command = Command(connection, SetAside, clusterId, id + "/");
        await using NpgsqlDataReader rows = await command.ExecuteReaderAsync();
        while (await rows.ReadAsync())
        {
            records.All[rows.GetString(0)[(id.Length + 1)..]] = rows.GetFieldValue<byte[]>(1);
        }

        return StoredReplica.Read(clusterId, new ReplicaId(byte.Parse(id, CultureInfo.InvariantCulture)), records);
    }

    private static async Task<bool> TryInsertAsync(
        NpgsqlConnection connection, string clusterId, string key, byte[] payload)
    {
        await using NpgsqlCommand command = Command(connection, Insert, clusterId, key, payload);
        return await command.ExecuteNonQueryAsync() == 1;
    }

    // A large tree may take longer than other statements may.
    private static NpgsqlCommand Command(NpgsqlConnection connection, string text, params object[] values)
    {
        NpgsqlCommand command = Database.Command(connection, text, values);
        command.CommandTimeout = 0;
        return command;
    }
}
