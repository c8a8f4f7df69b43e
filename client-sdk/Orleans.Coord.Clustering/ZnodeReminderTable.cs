using System.Globalization;
using System.Text.Json;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Stores Orleans' reminders, each in one znode. A znode's name begins with the grain's place on the ring, so a silo
/// finds the reminders of its range without reading the others. The etag is the zxid of the last write, because no two
/// writes have the same.
/// </summary>
/// <param name="clients">Sessions with the ensemble. Nothing here depends on a single session.</param>
/// <param name="root">The parent of its znodes.</param>
internal sealed class ZnodeReminderTable(CoordDataSource clients, string root) : IReminderTable
{
    // The number of reminders that are read at once.
    private const int Batch = 64;

    private readonly PatientSessions _sessions = new(clients, $"The reminders' table in {root}");

    public Task<ReminderTableData> ReadRows(GrainId grainId)
    {
        string prefix = PlaceOf(grainId) + GrainNames.PrefixOf(grainId);
        return _sessions.RepeatAsync(async (client, cancellationToken) =>
        {
            var found = new List<ReminderEntry>();
            await AddAsync(
                client, BucketOf(grainId), name => name.StartsWith(prefix, StringComparison.Ordinal), found,
                cancellationToken).ConfigureAwait(false);
            return (true, new ReminderTableData(found));
        });
    }

    /// <summary>
    /// Reads the reminders on the ring after <paramref name="begin"/>, up to and including <paramref name="end"/>.
    /// </summary>
    public Task<ReminderTableData> ReadRows(uint begin, uint end)
    {
        var range = new RingRange(begin, end);
        return _sessions.RepeatAsync(async (client, cancellationToken) =>
        {
            var found = new List<ReminderEntry>();
            ZnodeChildren? buckets = await client.TryGetChildrenAsync(root, ReadMode.Linearizable, cancellationToken)
                .ConfigureAwait(false);
            foreach (string bucket in buckets?.Names ?? [])
            {
                if (PlaceOf(bucket + "000000-") is { } first && range.Touches(first, first | 0xffffff))
                {
                    await AddAsync(
                        client, bucket, name => PlaceOf(name) is { } place && range.Has(place), found,
                        cancellationToken).ConfigureAwait(false);
                }
            }

            return (true, new ReminderTableData(found));
        });
    }

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        _sessions.RepeatAsync(async (client, cancellationToken) =>
        {
            string path = PathOf(grainId, reminderName);
            ZnodeData? stored = await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken)
                .ConfigureAwait(false);
            return (true, stored is null ? null : Decode(path, stored));
        });

    public Task<string?> UpsertRow(ReminderEntry entry) => _sessions.RepeatAsync(async (client, cancellationToken) =>
    {
        string path = PathOf(entry.GrainId, entry.ReminderName);
        byte[] data = JsonSerializer.SerializeToUtf8Bytes(new Row(
            entry.GrainId.ToString(), entry.ReminderName, entry.StartAt, entry.Period));
        CoordResult<Stat> written = await client.TrySetAsync(path, data, cancellationToken: cancellationToken)
            .ConfigureAwait(false);
        if (written.Succeeded)
        {
            return (true, (string?)EtagOf(written.Value));
        }

        CoordResult<CreatedZnode> made = await client.TryCreateAsync(path, data, cancellationToken: cancellationToken)
            .ConfigureAwait(false);
        if (made.Succeeded)
        {
            return (true, EtagOf(made.Value.Stat));
        }

        await client.EnsureFolderAsync(root, $"{root}/{BucketOf(entry.GrainId)}", acl: null, cancellationToken)
            .ConfigureAwait(false);
        return (false, null);
    });

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag)
    {
        string path = PathOf(grainId, reminderName);
        // Whether an earlier attempt of this call may have removed the reminder without an answer.
        bool asked = false;
        return _sessions.RepeatAsync(async (client, cancellationToken) =>
        {
            ZnodeData? stored = await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken)
                .ConfigureAwait(false);
            if (stored is null || EtagOf(stored.Stat) != eTag)
            {
                return (true, asked && stored is null);
            }

            asked = true;
            CoordResult removed = await client.TryDeleteUnchangedAsync(path, stored.Stat, cancellationToken)
                .ConfigureAwait(false);
            asked = false;
            return (removed.Succeeded, true);
        });
    }

    public Task TestOnlyClearTable() => _sessions.RepeatAsync(async (client, cancellationToken) =>
    {
        if (await client.ExistsAsync(root, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false) is not null)
        {
            await client.DeleteRecursiveAsync(root, cancellationToken).ConfigureAwait(false);
        }

        return (true, true);
    });

    private async Task AddAsync(
        CoordClient client, string bucket, Func<string, bool> isWanted, List<ReminderEntry> found,
        CancellationToken cancellationToken)
    {
        string folder = $"{root}/{bucket}";
        ZnodeChildren? children = await client.TryGetChildrenAsync(folder, ReadMode.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        foreach (string[] some in (children?.Names ?? []).Where(isWanted).Chunk(Batch))
        {
            // The session has seen the list, so what it reads now is at least as new.
            ZnodeData?[] read = await Task.WhenAll(
                some.Select(name => client.TryGetAsync($"{folder}/{name}", cancellationToken))).ConfigureAwait(false);
            found.AddRange(some.Zip(read).Where(static pair => pair.Second is not null)
                .Select(pair => Decode($"{folder}/{pair.First}", pair.Second!)));
        }
    }

    private string PathOf(GrainId grain, string reminder) =>
        $"{root}/{BucketOf(grain)}/{PlaceOf(grain)}{GrainNames.NameOf(grain, reminder)}";

    private static string BucketOf(GrainId grain) => PlaceOf(grain)[..2];

    private static string PlaceOf(GrainId grain) =>
        grain.GetUniformHashCode().ToString("x8", CultureInfo.InvariantCulture) + "-";

    // Returns null for a znode that somebody else has put here.
    private static uint? PlaceOf(string name) => name.Length > 8 && name[8] == '-'
        && uint.TryParse(name.AsSpan(0, 8), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out uint place)
            ? place
            : null;

    private static string EtagOf(Stat stat) => stat.Mzxid.ToString("x", CultureInfo.InvariantCulture);

    private static ReminderEntry Decode(string path, ZnodeData stored)
    {
        try
        {
            Row row = JsonSerializer.Deserialize<Row>(stored.Data.Span) ?? throw new JsonException("null");
            return new ReminderEntry
            {
                GrainId = GrainId.Parse(row.Grain, CultureInfo.InvariantCulture),
                ReminderName = row.Name,
                StartAt = row.StartAt,
                Period = row.Period,
                ETag = EtagOf(stored.Stat),
            };
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            throw new InvalidDataException($"Znode {path} contains no reminder ({e.Message}). Delete it.", e);
        }
    }

    private sealed record Row(string Grain, string Name, DateTime StartAt, TimeSpan Period);
}
