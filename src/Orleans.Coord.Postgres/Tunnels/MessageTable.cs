using System.Data;
using Npgsql;

namespace Orleans.Coord.Postgres;

/// <summary>A row of the table of messages.</summary>
/// <param name="Link">One direction of a <see cref="Tunnel"/>, or the door of a process.</param>
/// <param name="Number">Counts the rows of a tunnel's link. At a door it only keeps them apart.</param>
/// <param name="Payload">Empty in the last row of a link.</param>
internal readonly record struct MessageRow(Guid Link, long Number, byte[] Payload);

/// <summary>
/// The table <c>coord_message</c>. It is unlogged, so no statement waits for a sync or a standby, and a crash of the
/// database empties it.
/// </summary>
/// <param name="database">Has the table.</param>
internal sealed class MessageTable(Database database)
{
    /// <summary>The most rows of one link that an exchange takes.</summary>
    public const int RowsAtOnce = 16;

    // All tunnels stand still while an exchange waits on a connection that has gone dark.
    private const int LongestSeconds = 4;

    // Under a stricter default, two processes that write to each other would conflict.
    private const string Begin = "BEGIN ISOLATION LEVEL READ COMMITTED";

    private const string Send =
        "INSERT INTO coord_message (link, number, payload) SELECT * FROM unnest($1, $2, $3) ON CONFLICT DO NOTHING";

    private const string Notify =
        "SELECT count(pg_notify(channel, payload)) FROM unnest($1, $2) AS n (channel, payload)";

    // The search begins at the next number. So it never passes the deleted rows, which an open transaction keeps.
    private static readonly string _take = $"""
        DELETE FROM coord_message WHERE ctid = ANY (ARRAY(
            SELECT m.ctid FROM unnest($1, $2) AS wanted (link, next), LATERAL (
                SELECT ctid FROM coord_message WHERE link = wanted.link AND number >= wanted.next
                ORDER BY number LIMIT {RowsAtOnce}) AS m))
        RETURNING link, number, payload
        """;

    /// <summary>Whether the table exists, and this account may use it.</summary>
    public static async Task<bool> IsUsableAsync(NpgsqlConnection connection) => await Database.AskAsync(
        connection,
        "SELECT has_table_privilege(t, 'SELECT') AND has_table_privilege(t, 'INSERT') "
        + "AND has_table_privilege(t, 'DELETE') FROM to_regclass($1) AS t",
        Database.Qualified(connection, "coord_message")) is true;

    /// <inheritdoc cref="IsUsableAsync(NpgsqlConnection)"/>
    public Task<bool> IsUsableAsync() => database.RunAsync(IsUsableAsync);

    /// <summary>What the owner of the database must run if the table is not usable.</summary>
    public Task<string> ScriptAsync() => database.RunAsync(Tables.ScriptForMessagesAsync);

    /// <summary>Sends all that waits and takes all that has come, in one round trip.</summary>
    /// <param name="rows">What is sent.</param>
    /// <param name="notes">The notifications that go with it.</param>
    /// <param name="wanted">The links to take rows from, each with the number of its next one.</param>
    /// <returns>The rows that were taken, in the order of their numbers.</returns>
    /// <exception cref="NpgsqlException">It is unknown what was sent, and what was taken is lost.</exception>
    public Task<List<MessageRow>> ExchangeAsync(
        MessageRow[] rows, (string Channel, string Payload)[] notes, (Guid Link, long Next)[] wanted) =>
        database.RunAsync(async connection =>
        {
            await using var batch = new NpgsqlBatch(connection) { Timeout = LongestSeconds };
            Add(batch, Begin);
            if (rows.Length > 0)
            {
                Add(
                    batch, Send, Column(rows, row => row.Link), Column(rows, row => row.Number),
                    Column(rows, row => row.Payload));
            }

            if (notes.Length > 0)
            {
                Add(batch, Notify, Column(notes, note => note.Channel), Column(notes, note => note.Payload));
            }

            Add(batch, _take, Column(wanted, link => link.Link), Column(wanted, link => link.Next));
            Add(batch, "COMMIT");
            try
            {
                return await TakenAsync(batch, skipsResult: notes.Length > 0);
            }
            catch (PostgresException) when (connection.State == ConnectionState.Open)
            {
                await Database.AskAsync(connection, "ROLLBACK");
                throw;
            }
        });

    /// <summary>Deletes the rows that nobody has taken, because their process has ended.</summary>
    public Task SweepAsync() => database.RunAsync(static connection =>
        Database.AskAsync(connection, "DELETE FROM coord_message WHERE sent < now() - interval '1 minute'"));

    private static TValue[] Column<T, TValue>(T[] rows, Converter<T, TValue> valueOf) =>
        Array.ConvertAll(rows, valueOf);

    private static void Add(NpgsqlBatch batch, string text, params object[] values)
    {
        var command = new NpgsqlBatchCommand(Database.Qualified(batch.Connection!, text));
        Array.ForEach(values, value => command.Parameters.Add(new NpgsqlParameter { Value = value }));
        batch.BatchCommands.Add(command);
    }

    private static async Task<List<MessageRow>> TakenAsync(NpgsqlBatch batch, bool skipsResult)
    {
        List<MessageRow> taken = [];
        await using NpgsqlDataReader reader = await batch.ExecuteReaderAsync();
        if (skipsResult)
        {
            await reader.NextResultAsync();
        }

        while (await reader.ReadAsync())
        {
            taken.Add(new(reader.GetGuid(0), reader.GetInt64(1), (byte[])reader[2]));
        }

        // This reports a commit that has failed.
        await reader.NextResultAsync();
        taken.Sort(static (one, other) => one.Number.CompareTo(other.Number));
        return taken;
    }
}
