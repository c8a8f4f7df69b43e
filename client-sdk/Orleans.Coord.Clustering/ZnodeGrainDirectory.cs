using System.Globalization;
using System.Text.Json;
using Orleans.Coord.Client;
using Orleans.GrainDirectory;

namespace Orleans.Coord.Clustering;

/// <summary>
/// A grain directory in znodes. Each active grain has one, which says where it is. A caller creates, replaces and
/// deletes it only in the state that it last saw, and reads it linearizably. So two activations are never registered at
/// the same time, and an old entry never hides the current one. The same transactions also keep a list for each silo,
/// so that a dead silo's entries are found without reading all grains.
/// </summary>
/// <param name="clients">Sessions with the ensemble. Nothing here depends on a single session.</param>
/// <param name="root">The parent of its znodes.</param>
internal sealed partial class ZnodeGrainDirectory(CoordDataSource clients, string root) : IGrainDirectory
{
    private readonly PatientSessions _sessions = new(clients, $"The grain directory in {root}");

    public Task<GrainAddress?> Register(GrainAddress address) => Register(address, null);

    /// <exception cref="CoordException">The ensemble refuses it.</exception>
    /// <exception cref="TimeoutException">The ensemble cannot be reached.</exception>
    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress)
    {
        // Orleans has just looked the grain up. If it has found nothing, the first attempt need not read again.
        bool mustRead = previousAddress is not null;
        return _sessions.RepeatAsync<GrainAddress?>(async (client, cancellationToken) =>
        {
            Stored? stored = mustRead
                ? await ReadAsync(client, address.GrainId, cancellationToken).ConfigureAwait(false)
                : null;
            mustRead = true;
            if (stored is { } other && other.Address.ActivationId != previousAddress?.ActivationId)
            {
                // It is this call's own entry if an earlier attempt succeeded without an answer.
                return (true, other.Address);
            }

            string path = PathOf(address.GrainId);
            byte[] data = Encode(address);
            CoordTransaction Change() => stored is { } old
                ? client.CreateTransaction().Set(path, data, old.Stat.Version)
                : client.CreateTransaction().Create(path, data);
            bool done = await TryCommitAsync(client, Change, stored, address, cancellationToken)
                .ConfigureAwait(false);
            return (done, address);
        });
    }

    /// <exception cref="CoordException">The ensemble refuses it.</exception>
    /// <exception cref="TimeoutException">The ensemble cannot be reached.</exception>
    public Task Unregister(GrainAddress address) => _sessions.RepeatAsync(async (client, cancellationToken) =>
    {
        Stored? stored = await ReadAsync(client, address.GrainId, cancellationToken).ConfigureAwait(false);
        bool done = stored is not { } found || found.Address.ActivationId != address.ActivationId
            || await TryRemoveAsync(client, found, cancellationToken).ConfigureAwait(false);
        return (done, default(GrainAddress));
    });

    /// <summary>
    /// Never returns an old entry, but may miss one that is very new. The leader is not asked whether a grain has
    /// none: Orleans then registers an activation, and that finds the entry.
    /// </summary>
    /// <exception cref="CoordException">The ensemble refuses it.</exception>
    /// <exception cref="TimeoutException">The ensemble cannot be reached.</exception>
    public Task<GrainAddress?> Lookup(GrainId grainId) => _sessions.RepeatAsync(async (client, cancellationToken) =>
    {
        Stored? stored = await client.ExistsAsync(PathOf(grainId), cancellationToken).ConfigureAwait(false) is null
            ? null
            : await ReadAsync(client, grainId, cancellationToken).ConfigureAwait(false);
        return (true, stored?.Address);
    });

    private Task<bool> TryRemoveAsync(CoordClient client, Stored stored, CancellationToken cancellationToken) =>
        TryCommitAsync(
            client,
            () => client.CreateTransaction().Delete(PathOf(stored.Address.GrainId), stored.Stat.Version),
            stored,
            listed: null,
            cancellationToken);

    /// <summary>
    /// Changes an entry together with the silos' lists. Returns false if others were faster, or if a folder was
    /// missing. Then the caller must read again.
    /// </summary>
    private async Task<bool> TryCommitAsync(
        CoordClient client, Func<CoordTransaction> entry, Stored? unlisted, GrainAddress? listed,
        CancellationToken cancellationToken)
    {
        try
        {
            CoordTransaction change = entry();
            change = unlisted is null ? change : change.Delete(unlisted.Value.ListedPath);
            change = listed is null ? change : change.Create(ListedPathOf(listed));
            await change.CommitAsync(cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (TransactionFailedException e) when (
            e.Code is CoordErrorCode.NoNode or CoordErrorCode.NodeExists or CoordErrorCode.BadVersion)
        {
            // The grain is still listed if an operator has deleted only its entry. The delete from the old list must
            // never be left out: a new entry has version 0 again, and only that delete notices it.
            if (e is { FailedIndex: > 0, Code: CoordErrorCode.NodeExists })
            {
                return await TryCommitAsync(client, entry, unlisted, null, cancellationToken).ConfigureAwait(false);
            }

            if (e is { FailedIndex: 1, Code: CoordErrorCode.NoNode } && unlisted is { } old
                && await ReadAsync(client, old.Address.GrainId, cancellationToken).ConfigureAwait(false) == old)
            {
                throw new InvalidDataException(
                    $"Somebody has deleted {old.ListedPath}, so its grain's entry cannot be changed safely. Stop the "
                    + $"silos, and delete {root}.", e);
            }

            if (e.Code == CoordErrorCode.NoNode && listed is not null)
            {
                await EnsureParentAsync(client, PathOf(listed.GrainId), cancellationToken).ConfigureAwait(false);
                await EnsureParentAsync(client, ListedPathOf(listed), cancellationToken).ConfigureAwait(false);
            }

            return false;
        }
    }

    private static Task EnsureParentAsync(CoordClient client, string path, CancellationToken cancellationToken) =>
        client.EnsurePathAsync(path[..path.LastIndexOf('/')], cancellationToken: cancellationToken);

    private Task<Stored?> ReadAsync(CoordClient client, GrainId grain, CancellationToken cancellationToken) =>
        ReadAsync(client, PathOf(grain), cancellationToken);

    private async Task<Stored?> ReadAsync(CoordClient client, string path, CancellationToken cancellationToken)
    {
        ZnodeData? znode = await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        if (znode is null)
        {
            return null;
        }

        (GrainAddress address, bool listsActivation) = Decode(path, znode.Data);
        return new Stored(address, znode.Stat, ListedPathOf(address, listsActivation));
    }

    private string PathOf(GrainId grain) => $"{root}/grains/{GrainNames.BucketOf(grain)}/{GrainNames.NameOf(grain)}";

    private string ListOf(SiloAddress silo) => $"{root}/silos/{silo.ToParsableString()}";

    // Names the activation, because the next one of a grain may be on the same silo. Older builds did not.
    private string ListedPathOf(GrainAddress address, bool listsActivation = true) =>
        $"{ListOf(address.SiloAddress!)}/{GrainNames.BucketOf(address.GrainId)}/" + (listsActivation
            ? GrainNames.NameOf(address.GrainId, address.ActivationId.ToParsableString())
            : GrainNames.NameOf(address.GrainId));

    private static byte[] Encode(GrainAddress address) => JsonSerializer.SerializeToUtf8Bytes(new Entry(
        address.GrainId.ToString(), address.ActivationId.ToParsableString(), address.SiloAddress!.ToParsableString(),
        address.MembershipVersion.Value, ListsActivation: true));

    private static (GrainAddress Address, bool ListsActivation) Decode(string path, ReadOnlyMemory<byte> data)
    {
        try
        {
            Entry entry = JsonSerializer.Deserialize<Entry>(data.Span) ?? throw new JsonException("null");
            var address = new GrainAddress
            {
                GrainId = GrainId.Parse(entry.Grain, CultureInfo.InvariantCulture),
                ActivationId = ActivationId.FromParsableString(entry.Activation),
                SiloAddress = SiloAddress.FromParsableString(entry.Silo),
                MembershipVersion = new MembershipVersion(entry.Membership),
            };
            return (address, entry.ListsActivation);
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            throw new InvalidDataException($"Znode {path} contains no grain's address ({e.Message}). Delete it.", e);
        }
    }

    private readonly record struct Stored(GrainAddress Address, Stat Stat, string ListedPath);

    private sealed record Entry(string Grain, string Activation, string Silo, long Membership, bool ListsActivation);
}
