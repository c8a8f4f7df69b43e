using System.Text.Json;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Keeps the table of a cluster's silos in one znode. So the whole table is read at once. It is replaced at once too,
/// if its version has not changed. Heartbeats are frequent, so they are kept apart: see <see cref="SiloHeartbeat"/>.
/// </summary>
/// <param name="clients">Sessions with the ensemble. Nothing here depends on a single session.</param>
/// <param name="path">The znode.</param>
/// <param name="presentPath">The folder of <see cref="SiloPresence"/>.</param>
/// <param name="log">The log.</param>
internal sealed partial class ZnodeSiloTable(
    CoordDataSource clients, string path, string presentPath, ILogger<ZnodeSiloTable> log) : ISiloTableStore
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    // A heartbeat's znode ends with its session. If the time then fell back, Orleans would count that silo as stale,
    // and need fewer votes to declare any silo dead.
    private volatile Dictionary<string, DateTime> _heard = [];

    public async Task InitializeAsync()
    {
        using var limit = new CancellationTokenSource(_patience);
        CoordClient client = await clients.GetAsync(limit.Token).ConfigureAwait(false);
        await client.EnsurePathAsync(path, cancellationToken: limit.Token).ConfigureAwait(false);
    }

    /// <exception cref="CoordException">The table does not exist, or the ensemble cannot be reached.</exception>
    /// <exception cref="InvalidDataException">The znode does not contain a table.</exception>
    public async Task<SiloTable> ReadAsync()
    {
        using var limit = new CancellationTokenSource(_patience);
        CoordClient client = await clients.GetAsync(limit.Token).ConfigureAwait(false);
        return Parse(await client.GetAsync(path, ReadMode.Linearizable, limit.Token).ConfigureAwait(false));
    }

    /// <exception cref="CoordException">The table does not exist, or the ensemble cannot be reached.</exception>
    /// <exception cref="InvalidDataException">The znode does not contain a table, or has lost rows.</exception>
    public async Task<bool> ChangeAsync(Func<SiloTable, bool> change)
    {
        using var limit = new CancellationTokenSource(_patience);
        while (true)
        {
            CoordClient client = await clients.GetAsync(limit.Token).ConfigureAwait(false);
            ZnodeData stored = await client.GetAsync(path, ReadMode.Linearizable, limit.Token).ConfigureAwait(false);
            SiloTable table = Parse(stored);
            HashSet<string> before = [.. table.Silos.Select(static row => row.Address)];
            if (!change(table))
            {
                return false;
            }

            if (!table.Silos.TrueForAll(row => before.Contains(row.Address)))
            {
                await RequireRunningSilosAsync(client, table, limit.Token).ConfigureAwait(false);
            }

            CoordResult<Stat> written = await client
                .TrySetUnchangedAsync(path, table.ToBytes(), stored.Stat, limit.Token).ConfigureAwait(false);
            if (written.Code != CoordErrorCode.BadVersion)
            {
                return written.Code == CoordErrorCode.Ok ? true : throw CannotWrite(written.Code);
            }
        }
    }

    public async Task<bool> TryWriteHeartbeatAsync(string silo, DateTime time)
    {
        using var limit = new CancellationTokenSource(_patience);
        CoordClient client = await clients.GetAsync(limit.Token).ConfigureAwait(false);
        CoordResult<Stat> written = await client
            .TrySetAsync($"{presentPath}/{silo}", SiloHeartbeat.Encode(time), cancellationToken: limit.Token)
            .ConfigureAwait(false);
        return written.Succeeded;
    }

    public async Task ReadHeartbeatsAsync(SiloTable table)
    {
        using var limit = new CancellationTokenSource(_patience);
        CoordClient client = await clients.GetAsync(limit.Token).ConfigureAwait(false);
        Dictionary<string, DateTime?> times = await HeartbeatsAsync(client, limit.Token).ConfigureAwait(false);
        Dictionary<string, DateTime> heard = [];
        foreach (SiloRow row in table.Silos)
        {
            DateTime time = times.GetValueOrDefault(row.Address) ?? _heard.GetValueOrDefault(row.Address);
            heard[row.Address] = row.Alive = time > row.Alive ? time : row.Alive;
        }

        _heard = heard;
    }

    private async Task<Dictionary<string, DateTime?>> HeartbeatsAsync(
        CoordClient client, CancellationToken cancellationToken)
    {
        ZnodeChildren? present = await client.TryGetChildrenAsync(presentPath, cancellationToken).ConfigureAwait(false);
        string[] silos = [.. (present?.Names ?? []).Where(SiloTable.IsAddress)];
        IReadOnlyList<ReadResult> read = silos.Length == 0 ? [] : await silos
            .Aggregate(client.CreateMultiRead(), (all, silo) => all.Get($"{presentPath}/{silo}"))
            .ExecuteAsync(cancellationToken).ConfigureAwait(false);
        return silos.Zip(read).Where(static pair => pair.Second is DataResult).ToDictionary(
            static pair => pair.First, static pair => SiloHeartbeat.Decode(((DataResult)pair.Second).Node));
    }

    // If somebody has deleted or replaced the table, a new silo would start a second cluster beside the running one.
    private async Task RequireRunningSilosAsync(
        CoordClient client, SiloTable changed, CancellationToken cancellationToken)
    {
        ZnodeChildren? present = await client.TryGetChildrenAsync(presentPath, cancellationToken).ConfigureAwait(false);
        // Another silo may have joined meanwhile. It adds its row before it becomes present.
        SiloTable newest = Parse(await client.GetAsync(path, cancellationToken).ConfigureAwait(false));
        string[] lost = [.. (present?.Names ?? []).Where(SiloTable.IsAddress)
            .Except(newest.Silos.Concat(changed.Silos).Select(static row => row.Address))];
        if (lost.Length > 0)
        {
            // Orleans tries again for minutes before it shows the exception.
            string silos = string.Join(", ", lost);
            LogLost(path, silos);
            throw new InvalidDataException($"The table in {path} lacks running silos. Stop them first: {silos}");
        }
    }

    [LoggerMessage(3, LogLevel.Error,
        "The table in {Path} lacks running silos: {Silos}. Somebody has deleted or replaced it, so this silo would "
        + "start a second cluster. Stop those silos first")]
    private partial void LogLost(string path, string silos);

    private InvalidOperationException CannotWrite(CoordErrorCode code) =>
        new($"Could not write the silos' table in {path}: {code}.");

    private SiloTable Parse(ZnodeData stored)
    {
        try
        {
            return SiloTable.Parse(stored.Data.Span);
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(
                $"Znode {path} contains no table of silos ({e.Message}). Stop the silos, and delete it.", e);
        }
    }
}
