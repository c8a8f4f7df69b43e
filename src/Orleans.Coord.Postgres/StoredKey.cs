using System.Text;
using Microsoft.AspNetCore.Connections;
using Npgsql;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Postgres;

/// <summary>
/// The key of the replicas' port, as the database has it. It changes every day, so that an old dump opens nothing. Both
/// ends of a new connection read it first. So nobody has to be told of a change, and open connections stay.
/// </summary>
internal sealed class StoredKey
{
    private const string Row = "service_id = $1 AND state_name = 'coord.key' AND n0 = 0 AND n1 = 0 AND key = ''";

    // Strangers can open connections too, and must not flood the database in that way.
    private const int FreshMs = 250;

    // While the database is away, the last key is the best guess.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    private readonly Database _database;
    private readonly string _cluster;
    private readonly Lock _gate = new();
    private volatile string _newest;
    private string _inUse;
    private Task _reading = Task.CompletedTask;
    private long _readAtMs;

    private StoredKey(Database database, string cluster, string text)
    {
        (_database, _cluster, _newest, _inUse) = (database, cluster, text, text);
        Certificates = new PeerCertificates(OptionsOf(text), Renew) { LookAgainMs = 0 };
    }

    /// <summary>Those of the key that was last read.</summary>
    public PeerCertificates Certificates { get; }

    /// <summary>Reads a cluster's key. The first call makes it. Whoever can read it has the tree too.</summary>
    public static async Task<StoredKey> OpenAsync(Database database, NpgsqlConnection connection, string cluster)
    {
        await Database.AskAsync(
            connection,
            "INSERT INTO coord_record (service_id, state_name, n0, n1, key, payload, version) "
            + "VALUES ($1, 'coord.key', 0, 0, '', $2, 1) ON CONFLICT DO NOTHING",
            cluster, NewKey());
        return new(database, cluster, (await ReadAsync(connection, cluster))!);
    }

    /// <summary>Replaces the key if it is a day old. Only replicas that read it for each connection may run.</summary>
    public Task ChangeIfDueAsync() => _database.RunAsync(connection => Database.AskAsync(
        connection,
        $"UPDATE coord_record SET payload = $2, modified = now() WHERE {Row} AND modified < now() - interval '1 day'",
        _cluster, NewKey()));

    /// <summary>Adds the layer that reads the key. It must come before the TLS.</summary>
    public void ReadFirst(IConnectionBuilder connections) => connections.Use(next => async connection =>
    {
        await RefreshAsync().WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await next(connection);
    });

    private static byte[] NewKey() => Encoding.ASCII.GetBytes(EnsembleKey.NewText());

    private static PeerTlsOptions OptionsOf(string text) => EnsembleKey.Parse(text).Certificates.Current.Options;

    private static async Task<string?> ReadAsync(NpgsqlConnection connection, string cluster) =>
        await Database.AskAsync(connection, $"SELECT payload FROM coord_record WHERE {Row}", cluster) is byte[] key
            ? Encoding.ASCII.GetString(key)
            : null;

    private Task RefreshAsync()
    {
        lock (_gate)
        {
            if (_reading.IsCompleted && Environment.TickCount64 - _readAtMs > FreshMs)
            {
                _readAtMs = Environment.TickCount64;
                _reading = Task.Run(async () =>
                    _newest = await _database.RunAsync(connection => ReadAsync(connection, _cluster)) ?? _newest);
                _reading.Ignore();
            }

            return _reading;
        }
    }

    private PeerTlsOptions? Renew()
    {
        string newest = _newest;
        return Interlocked.Exchange(ref _inUse, newest) == newest ? null : OptionsOf(newest);
    }
}
