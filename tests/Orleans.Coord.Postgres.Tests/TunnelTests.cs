using System.Buffers;
using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Threading.Channels;
using static Orleans.Coord.Postgres.Tests.PostgresServer;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>Connections through the table of messages, without Orleans.</summary>
public sealed class TunnelTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [PostgresFact]
    public async Task Many_tunnels_carry_their_bytes_in_order_both_ways_under_any_isolation()
    {
        using Pair pair = await NewPairAsync(";Options=-c default_transaction_isolation=serializable");
        await Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            (Tunnel near, Tunnel far) = await pair.OpenAsync();
            Task echo = far.Transport.Input.CopyToAsync(far.Transport.Output);
            echo.Ignore();

            // More than a tunnel buffers, so each side has to wait for its reader.
            byte[] sent = RandomNumberGenerator.GetBytes(3 << 20);
            Task writing = WriteAsync(near, sent);
            Assert.Equal(sent, await ReadAsync(near, sent.Length).Soon());
            await writing;
            near.Abort();
        }));
        await Eventually.TrueAsync(() => !pair.Far.Tunnels.Any() && !pair.Near.Tunnels.Any(), "the tunnels are gone");
    }

    [PostgresFact]
    public async Task What_was_written_before_the_end_arrives_and_a_refusal_is_an_error()
    {
        using Pair pair = await NewPairAsync();
        (Tunnel near, Tunnel far) = await pair.OpenAsync();
        await far.Transport.Output.WriteAsync(new byte[] { 1, 2, 3 });
        far.Abort();

        Assert.Equal([1, 2, 3], await ReadAsync(near, 100).Soon());
        await Assert.ThrowsAsync<IOException>(() => pair.Far.OpenAsync("near", TunnelKind.Silo, default).Soon());
    }

    [PostgresFact]
    public async Task A_lost_row_ends_the_tunnel_and_leaves_no_gap()
    {
        using Pair pair = await NewPairAsync();
        await AskAsync(pair.ConnectionString, """
            CREATE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
            CREATE TRIGGER lose BEFORE INSERT ON coord_message FOR EACH ROW WHEN (NEW.payload = '\x02')
                EXECUTE FUNCTION lose()
            """);
        (Tunnel near, Tunnel far) = await pair.OpenAsync();
        await near.Transport.Output.WriteAsync(new byte[] { 7 });
        Assert.Equal([7], await ReadAsync(far, 1).Soon());

        await near.Transport.Output.WriteAsync(new byte[] { 2 });
        await far.Transport.Output.WriteAsync(new byte[] { 8 });
        Assert.Equal([8], await ReadAsync(near, 1).Soon());
        await near.Transport.Output.WriteAsync(new byte[] { 3 });

        Assert.Empty(await ReadAsync(far, 100).Soon());
        Assert.Empty(await ReadAsync(near, 100).Soon());
    }

    [PostgresFact]
    public async Task A_crash_of_the_database_ends_the_tunnels_and_new_ones_work()
    {
        using Pair pair = await NewPairAsync();
        (Tunnel near, Tunnel far) = await pair.OpenAsync();
        await Eventually.TrueAsync(() => pair.Near.IsNotified && pair.Far.IsNotified, "both listen");
        shared.Server.Restart();

        Assert.Empty(await ReadAsync(near, 1).Soon());
        Assert.Empty(await ReadAsync(far, 1).Soon());
        await Eventually.TrueAsync(async () => await AskAsync(pair.ConnectionString, "SELECT 1") is 1, "it is back");
        await Eventually.TrueAsync(() => !pair.Far.Tunnels.Any() && !pair.Near.Tunnels.Any(), "the tunnels are gone");
        (near, far) = await pair.OpenAsync();
        await near.Transport.Output.WriteAsync(new byte[] { 4 });
        Assert.Equal([4], await ReadAsync(far, 1).Soon());
        await Eventually.TrueAsync(() => pair.Near.IsNotified && pair.Far.IsNotified, "both listen again");
    }

    [PostgresFact]
    public async Task Notifications_that_get_lost_in_silence_are_not_relied_on()
    {
        using Pair pair = await NewPairAsync(";Search Path=public,pg_catalog");
        (Tunnel near, Tunnel far) = await pair.OpenAsync();
        await Eventually.TrueAsync(() => pair.Near.IsNotified, "it listens");
        await AskAsync(
            pair.ConnectionString,
            "CREATE FUNCTION public.pg_notify(text, text) RETURNS int LANGUAGE sql AS 'SELECT 1'");

        await Eventually.TrueAsync(
            async () =>
            {
                await near.Transport.Output.WriteAsync(new byte[] { 5 });
                Assert.Equal([5], await ReadAsync(far, 1).Soon());
                return !pair.Near.IsNotified;
            },
            "it polls");
    }

    [PostgresFact]
    public async Task An_open_transaction_does_not_make_an_exchange_pass_over_the_deleted_rows()
    {
        using Pair pair = await NewPairAsync();
        await using var report = new Npgsql.NpgsqlConnection($"{pair.ConnectionString};Pooling=false");
        await report.OpenAsync();
        await Database.AskAsync(report, "BEGIN; SELECT txid_current()");
        var link = Guid.NewGuid();
        await AskAsync(
            pair.ConnectionString,
            $"INSERT INTO coord_message SELECT '{link}', n, repeat('x', 500)::bytea FROM generate_series(0, 19999) n");
        await AskAsync(pair.ConnectionString, "DELETE FROM coord_message WHERE number < 19999");

        // A new session has read nothing yet. The table has 1,400 pages.
        using var database = new Database(pair.ConnectionString, "The test's");
        Assert.Single(await new MessageTable(database).ExchangeAsync([], [], [(link, 19_999)]));
        Assert.InRange(
            (long)(await database.RunAsync(static connection => Database.AskAsync(
                connection, "SELECT pg_stat_get_xact_blocks_fetched('coord_message'::regclass)")))!, 0, 20);
    }

    private static async Task WriteAsync(Tunnel tunnel, byte[] bytes)
    {
        foreach (byte[] part in bytes.Chunk(70_000))
        {
            await tunnel.Transport.Output.WriteAsync(part);
        }
    }

    // Returns fewer bytes if the tunnel ends.
    private static async Task<byte[]> ReadAsync(Tunnel tunnel, int count)
    {
        ReadResult read = await tunnel.Transport.Input.ReadAtLeastAsync(count);
        byte[] bytes = read.Buffer.ToArray();
        tunnel.Transport.Input.AdvanceTo(read.Buffer.End);
        return bytes;
    }

    private async Task<Pair> NewPairAsync(string more = "")
    {
        string database = await shared.Server.NewDatabaseAsync();
        await AskAsync(database, Tables.Script);
        return new Pair(database + more);
    }

    // Only the far one accepts tunnels.
    private sealed class Pair : IDisposable
    {
        private readonly Database[] _databases;

        public Pair(string connectionString)
        {
            ConnectionString = connectionString;
            _databases = [new(connectionString, "The test's"), new(connectionString, "The test's")];
            (Near, Far) = (new(_databases[0], "Shop", "near"), new(_databases[1], "Shop", "far"));
            Near.Start(static _ => false);
            Far.Start(Accepted.Writer.TryWrite);
        }

        public string ConnectionString { get; }

        public Switchboard Near { get; }

        public Switchboard Far { get; }

        public Channel<Tunnel> Accepted { get; } = Channel.CreateUnbounded<Tunnel>();

        public async Task<(Tunnel Near, Tunnel Far)> OpenAsync() => (
            await Near.OpenAsync("far", TunnelKind.Silo, default).Soon(),
            await Accepted.Reader.ReadAsync().AsTask().Soon());

        public void Dispose()
        {
            Near.Dispose();
            Far.Dispose();
            Array.ForEach(_databases, static database => database.Dispose());
        }
    }
}
