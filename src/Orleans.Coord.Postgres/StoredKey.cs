using System.Text;
using Microsoft.AspNetCore.Connections;
using Npgsql;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Postgres;

/// <summary>
/// The key of the replicas' port, as the database has it. It changes every day, so that an old dump opens nothing. Both
/// ends of a new connection read it first. So nobody has to be told of a change, and open connections stay. The former
/// key counts for one more day, because the replicas of a fresh copy must reach those of the original.
/// </summary>
internal sealed class StoredKey
{
    private const string Current = "service_id = $1 AND state_name = 'coord.key'";
    private const string Former = "service_id = $1 AND state_name = 'coord.former-key'";
    private const string Insert = "INSERT INTO coord_record (service_id, state_name, n0, n1, key, payload, version)";

    private const string Read = $"""
        SELECT ARRAY[
            (SELECT payload FROM coord_record WHERE {Current}),
            (SELECT payload FROM coord_record WHERE {Former} AND modified > now() - interval '1 day')]
        """;

    private const string Change = $"""
        WITH due AS (
            SELECT payload FROM coord_record WHERE {Current} AND modified < now() - interval '1 day' FOR UPDATE),
        kept AS (
            {Insert} SELECT $1, 'coord.former-key', 0, 0, '', payload, 1 FROM due
            ON CONFLICT (service_id, state_name, n0, n1, key)
            DO UPDATE SET payload = excluded.payload, modified = now())
        UPDATE coord_record SET payload = $2, modified = now() WHERE {Current} AND EXISTS (SELECT FROM due)
        """;

    // Strangers can open connections too, and must not flood the database in that way.
    private const int FreshMs = 250;

    // While the database is away, the keys that were last read count for so long. Older ones may be in any dump.
    private const int TrustedMs = 3_600_000;
    private const int RereadMs = 300_000;

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    private readonly Database _database;
    private readonly string _cluster;
    private readonly Lock _gate = new();
    private readonly PeerCertificates _certificates;
    private volatile Keys _keys;
    private Key _inUse;
    private Task _reading = Task.CompletedTask;
    private long _askedAtMs;

    private StoredKey(Database database, string cluster, Keys keys)
    {
        (_database, _cluster, _keys, _inUse) = (database, cluster, keys, keys.Current);
        _certificates = new PeerCertificates(_inUse.Certificates.Current.Options, Renew) { LookAgainMs = 0 };
    }

    /// <summary>Reads a cluster's key. The first call makes it. Whoever can read it has the tree too.</summary>
    public static async Task<StoredKey> OpenAsync(Database database, NpgsqlConnection connection, string cluster)
    {
        await Database.AskAsync(
            connection, $"{Insert} VALUES ($1, 'coord.key', 0, 0, '', $2, 1) ON CONFLICT DO NOTHING",
            cluster, NewKey());
        return new(database, cluster, await ReadAsync(connection, cluster, known: null));
    }

    /// <summary>Replaces the key if it is a day old. Only replicas that read it for each connection may run.</summary>
    public Task ChangeIfDueAsync() =>
        _database.RunAsync(connection => Database.AskAsync(connection, Change, _cluster, NewKey()));

    /// <summary>Reads the keys now and then, so that an outage finds them trusted. Does not wait.</summary>
    public void KeepFresh()
    {
        if (Environment.TickCount64 - _keys.ReadAtMs > RereadMs)
        {
            RefreshAsync().Ignore();
        }
    }

    /// <summary>Adds the layer that reads the keys, and returns the TLS that must follow it.</summary>
    public OrleansTls ReadFirst(IConnectionBuilder connections)
    {
        connections.Use(next => async connection =>
        {
            await RefreshAsync().WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Environment.TickCount64 - _keys.ReadAtMs < TrustedMs)
            {
                await next(connection);
            }
        });
        return new(_certificates) { Former = () => _keys.Former?.Certificates };
    }

    private static byte[] NewKey() => Encoding.ASCII.GetBytes(EnsembleKey.NewText());

    // If a test suite has emptied the table, the known key stays until the next replica makes another.
    private static async Task<Keys> ReadAsync(NpgsqlConnection connection, string cluster, Keys? known)
    {
        var stored = (byte[]?[])(await Database.AskAsync(connection, Read, cluster))!;
        return new(KeyOf(stored[0], known?.Current) ?? known!.Current, KeyOf(stored[1], known?.Former));

        // To derive a certificate takes much longer than a handshake.
        static Key? KeyOf(byte[]? bytes, Key? last) => bytes is null ? null
            : Encoding.ASCII.GetString(bytes) is var text && text == last?.Text ? last
            : new(text, EnsembleKey.Parse(text).Certificates);
    }

    private Task RefreshAsync()
    {
        lock (_gate)
        {
            if (_reading.IsCompleted && Environment.TickCount64 - _askedAtMs > FreshMs)
            {
                _askedAtMs = Environment.TickCount64;
                _reading = Task.Run(async () =>
                    _keys = await _database.RunAsync(connection => ReadAsync(connection, _cluster, _keys)));
                _reading.Ignore();
            }

            return _reading;
        }
    }

    private PeerTlsOptions? Renew()
    {
        Key newest = _keys.Current;
        return Interlocked.Exchange(ref _inUse, newest) == newest ? null : newest.Certificates.Current.Options;
    }

    private sealed record Key(string Text, PeerCertificates Certificates);

    private sealed record Keys(Key Current, Key? Former)
    {
        public long ReadAtMs { get; } = Environment.TickCount64;
    }
}
