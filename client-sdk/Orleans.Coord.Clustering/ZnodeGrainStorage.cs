using System.Globalization;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Jute;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Stores small states of grains, each in one znode, as the serializer writes them. An activation must never mistake a
/// newer state for the one that it has read, but a znode that is made anew begins with version 0 again. So by default
/// the etag is the version, and clearing a state leaves a mark in its znode. If cleared states are deleted, the etag is
/// the zxid of the last write, and the version of the znode's folder counts the deletions in it.
/// </summary>
/// <param name="clients">Sessions with the ensemble. Nothing here depends on a single session.</param>
/// <param name="root">The parent of its znodes.</param>
/// <param name="serializer">Turns states into bytes.</param>
/// <param name="activators">Create the states of grains that have none.</param>
/// <param name="deletes">See <see cref="CoordGrainStorageOptions.DeleteStateOnClear"/>.</param>
internal sealed class ZnodeGrainStorage(
    CoordDataSource clients,
    string root,
    IGrainStorageSerializer serializer,
    IActivatorProvider activators,
    bool deletes)
    : IGrainStorage
{
    private readonly PatientSessions _sessions = new(clients, $"The grain storage in {root}");

    // No serializer writes this, and people who look at the tree understand it.
    private static ReadOnlySpan<byte> Cleared => "(cleared)"u8;

    /// <exception cref="CoordException">The ensemble refuses it.</exception>
    /// <exception cref="TimeoutException">The ensemble cannot be reached.</exception>
    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        string path = PathOf(grainId, stateName);
        ZnodeData? stored = await _sessions.RepeatAsync(async (client, cancellationToken) =>
            (true, await ReadAsync(client, path, cancellationToken).ConfigureAwait(false))).ConfigureAwait(false);
        if (stored is null || IsCleared(stored))
        {
            SetMissing(grainState);
            return;
        }

        grainState.State = serializer.Deserialize<T>(new BinaryData(stored.Data));
        grainState.ETag = EtagOf(stored.Stat);
        grainState.RecordExists = true;
    }

    /// <exception cref="InconsistentStateException">Another activation has written meanwhile.</exception>
    /// <exception cref="CoordException">
    /// The ensemble refuses it, or the connection was lost before the answer. Then the state may or may not be written.
    /// </exception>
    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        ReadOnlyMemory<byte> data = serializer.Serialize(grainState.State).ToMemory();
        string path = PathOf(grainId, stateName);
        CoordClient client = await clients.GetAsync().ConfigureAwait(false);
        Stat? written = grainState.ETag is { } etag
            ? await OverwriteAsync(client, path, data, etag).ConfigureAwait(false)
            : await CreateAsync(client, path, data).ConfigureAwait(false);
        grainState.ETag = EtagOf(written ?? throw await ConflictAsync(client, path, grainState.ETag)
            .ConfigureAwait(false));
        grainState.RecordExists = true;
    }

    /// <exception cref="InconsistentStateException">Another activation has written meanwhile.</exception>
    /// <exception cref="CoordException">
    /// The ensemble refuses it, or the connection was lost before the answer. Then the state may or may not be cleared.
    /// </exception>
    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        string path = PathOf(grainId, stateName);
        // This makes room, so it must pass when states have filled the tree.
        CoordClient client = (await clients.GetAsync().ConfigureAwait(false)).UsingReserve(ReserveLevel.Clearing);
        bool done = grainState.ETag is { } etag
            ? await RemoveAsync(client, path, etag).ConfigureAwait(false)
            : await ReadAsync(client, path, default).ConfigureAwait(false) is not { } stored || IsCleared(stored);
        if (!done)
        {
            throw await ConflictAsync(client, path, grainState.ETag).ConfigureAwait(false);
        }

        SetMissing(grainState);
    }

    private void SetMissing<T>(IGrainState<T> grainState)
    {
        grainState.State = activators.GetActivator<T>().Create();
        grainState.ETag = null;
        grainState.RecordExists = false;
    }

    // A full tree refuses only more state. So a grain can go on with a state that does not grow, or make it smaller.
    private async Task<Stat?> OverwriteAsync(CoordClient client, string path, ReadOnlyMemory<byte> data, string etag)
    {
        try
        {
            return await ReplaceAsync(client, path, data, etag).ConfigureAwait(false);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.SystemError)
        {
            if (await client.ExistsAsync(path).ConfigureAwait(false) is not { } old || data.Length > old.DataLength)
            {
                throw;
            }

            return await ReplaceAsync(client.UsingReserve(ReserveLevel.State), path, data, etag)
                .ConfigureAwait(false);
        }
    }

    // Null if another activation has written since.
    private async Task<Stat?> ReplaceAsync(CoordClient client, string path, ReadOnlyMemory<byte> data, string etag)
    {
        if (deletes)
        {
            return await ChangeAsync(client, path, etag, (with, version) => with.Set(path, data, version))
                .ConfigureAwait(false) is SetResult set ? set.Stat : null;
        }

        string[] parts = etag.Split('.');
        Stat read = default(Stat) with
        {
            Czxid = long.Parse(parts[0], CultureInfo.InvariantCulture),
            Version = int.Parse(parts[^1], CultureInfo.InvariantCulture),
        };
        CoordResult<Stat> written = await client.TrySetUnchangedAsync(path, data, read).ConfigureAwait(false);
        return written.Succeeded ? written.Value : null;
    }

    // False if another activation has written since.
    private async Task<bool> RemoveAsync(CoordClient client, string path, string etag) => deletes
        ? await ChangeAsync(
            client, path, etag, (with, version) => with.Set(FolderOf(path), default).Delete(path, version))
            .ConfigureAwait(false) is not null
        : await ReplaceAsync(client, path, Cleared.ToArray(), etag).ConfigureAwait(false) is not null;

    // Changes a znode that may be deleted and made anew, or returns null if it no longer has the etag. Servers compare
    // only versions. So we compare the etag, and the server checks that the folder has seen no deletion since.
    private async Task<TransactionResult?> ChangeAsync(
        CoordClient client, string path, string etag, Func<CoordTransaction, int, CoordTransaction> change)
    {
        for (bool isSynced = false; ; isSynced = true)
        {
            // A session's requests keep their order, so the folder is read first.
            Stat?[] stats = await Task.WhenAll(client.ExistsAsync(FolderOf(path)), client.ExistsAsync(path))
                .ConfigureAwait(false);
            if (stats is [{ } folder, { } stored] && EtagOf(stored) == etag)
            {
                try
                {
                    CoordTransaction guarded = client.CreateTransaction().Check(FolderOf(path), folder.Version);
                    return (await change(guarded, stored.Version).CommitAsync().ConfigureAwait(false))[^1];
                }
                catch (CoordException e) when (e.Code is CoordErrorCode.BadVersion or CoordErrorCode.NoNode)
                {
                    // Perhaps only another state of the folder was deleted.
                }
            }
            else if (isSynced)
            {
                return null;
            }
            else
            {
                // The etag may be from an earlier session, whose server was ahead of this one.
                await client.SyncAsync(path).ConfigureAwait(false);
            }
        }
    }

    // Null if there already is a state.
    private async Task<Stat?> CreateAsync(CoordClient client, string path, ReadOnlyMemory<byte> data)
    {
        CoordResult<CreatedZnode> made = await client.TryCreateAsync(path, data).ConfigureAwait(false);
        if (made.Code == CoordErrorCode.NoNode)
        {
            await client.EnsureFolderAsync(root, FolderOf(path)).ConfigureAwait(false);
            made = await client.TryCreateAsync(path, data).ConfigureAwait(false);
        }

        if (made.Succeeded)
        {
            return made.Value.Stat;
        }

        ZnodeData? stored = await ReadAsync(client, path, default).ConfigureAwait(false);
        return stored is not null && IsCleared(stored)
            ? await ReplaceAsync(client, path, data, EtagOf(stored.Stat)).ConfigureAwait(false)
            : null;
    }

    private static Task<ZnodeData?> ReadAsync(CoordClient client, string path, CancellationToken cancellationToken) =>
        client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken);

    private async Task<InconsistentStateException> ConflictAsync(CoordClient client, string path, string? etag)
    {
        Stat? stored = await client.ExistsAsync(path).ConfigureAwait(false);
        return new InconsistentStateException(
            $"Another activation has written the state in {path} in the meantime.",
            stored is { } stat ? EtagOf(stat) : "none",
            etag ?? "none");
    }

    private static bool IsCleared(ZnodeData stored) => stored.Data.Span.SequenceEqual(Cleared);

    private static string FolderOf(string path) => path[..path.LastIndexOf('/')];

    private string EtagOf(Stat stat) => deletes
        ? stat.Mzxid.ToString(CultureInfo.InvariantCulture)
        : string.Create(CultureInfo.InvariantCulture, $"{stat.Czxid}.{stat.Version}");

    private string PathOf(GrainId grain, string state) =>
        $"{root}/{GrainNames.BucketOf(grain)}/{GrainNames.NameOf(grain, state)}";
}
