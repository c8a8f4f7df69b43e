using System.Runtime.CompilerServices;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The keys of one class of work. They are the children of one znode, so one watch follows them all.</summary>
internal static class WorkKeys
{
    /// <summary>The most keys of one class.</summary>
    public const int MaxKeys = 10_000;

    /// <summary>The longest key, in UTF-8.</summary>
    public const int MaxKeyBytes = 1000;

    // Each add counts the keys before it writes. So this is also how far a session's adds can pass the limit.
    private const int ConcurrentAdds = 64;

    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, true);
    private static readonly ConditionalWeakTable<object, SemaphoreSlim> Gates = new();

    /// <summary>The name of a key's znode.</summary>
    /// <exception cref="ArgumentException">The key is null, too long, or has half of a surrogate pair.</exception>
    public static string NameOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        int bytes;
        try
        {
            bytes = Strict.GetByteCount(key);
        }
        catch (EncoderFallbackException e)
        {
            throw new ArgumentException("A key is text, but this one has half of a surrogate pair.", nameof(key), e);
        }

        return bytes <= MaxKeyBytes ? ZnodeName.Escaped(key) : throw new ArgumentException(
            $"A key has at most {MaxKeyBytes} bytes in UTF-8, but this one has {bytes}. Use an id or a hash.",
            nameof(key));
    }

    /// <summary>The key of a znode; null if no key has that name, as when it was made by hand.</summary>
    public static string? KeyOf(string name)
    {
        string key = name == ZnodeName.Escaped("") ? "" : Uri.UnescapeDataString(name);
        return ZnodeName.Escaped(key) == name && Encoding.UTF8.GetByteCount(key) <= MaxKeyBytes ? key : null;
    }

    /// <summary>The keys among a znode's children.</summary>
    public static IEnumerable<string> KeysOf(ZnodeChildren? children) =>
        (children?.Names ?? []).Select(KeyOf).OfType<string>();

    /// <summary>Names some keys in a message: the first few, and long ones by their beginning.</summary>
    public static string Listed(IReadOnlyList<string> keys, int most) =>
        string.Join(", ", keys.Take(most).Select(static key => key.Length > 60 ? key[..60] + "…" : key))
        + (keys.Count > most ? $" and {keys.Count - most} more" : "");

    /// <summary>Reads all keys, sorted.</summary>
    public static async Task<IReadOnlyList<string>> ListAsync(
        CoordClient client, string folder, CancellationToken cancellationToken) =>
    [
        .. KeysOf(await client.TryGetChildrenAsync(folder, ReadMode.Linearizable, cancellationToken)
            .ConfigureAwait(false)).Order(StringComparer.Ordinal),
    ];

    /// <summary>Adds a key. Returns false if it was there, also at the limit and in a full tree.</summary>
    /// <param name="client">The session.</param>
    /// <param name="folder">The parent of the keys. It may be missing.</param>
    /// <param name="key">The key.</param>
    /// <param name="create">Creates the znode with the given client and path. It returns false if that exists.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="CoordException">The class has <see cref="MaxKeys"/> keys, or the tree has no room.</exception>
    public static async Task<bool> AddAsync(
        CoordClient client, string folder, string key, Func<CoordClient, string, Task<bool>> create,
        CancellationToken cancellationToken)
    {
        string path = $"{folder}/{NameOf(key)}";
        SemaphoreSlim gate = Gates.GetValue(client.Session, static _ => new(ConcurrentAdds));
        using Semaphores.Place place = await gate.EnterAsync(cancellationToken).ConfigureAwait(false);

        // These reads may be old. That is enough for a new key, whose write finds out the truth.
        Stat?[] seen = await Task.WhenAll(
            client.ExistsAsync(path, cancellationToken), client.ExistsAsync(folder, cancellationToken))
            .ConfigureAwait(false);
        if ((seen[0] is not null || seen[1]?.NumChildren >= MaxKeys) && await IsThereAsync().ConfigureAwait(false))
        {
            return false;
        }

        if (seen[1]?.NumChildren >= MaxKeys
            && (await client.ExistsAsync(folder, cancellationToken).ConfigureAwait(false))?.NumChildren >= MaxKeys)
        {
            throw new CoordException(
                CoordErrorCode.QuotaExceeded, folder,
                $"The key was not added, because {folder} has {MaxKeys} keys, which is the limit for one class. "
                + "Remove keys, or let each key do the work of several.");
        }

        try
        {
            return await create(client.UsingReserve(ReserveLevel.Keys, folder), path).ConfigureAwait(false);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.SystemError)
        {
            return await IsThereAsync().ConfigureAwait(false) ? false : throw new CoordException(
                e.Code, folder,
                $"The key was not added to {folder}, because the servers have no room for it. Keys leave the last "
                + "eighth of the tree to locks. Remove keys, or raise Coord:MaxTreeBytes. If the tree is not that "
                + "full, the servers' logs say why they refuse writes.", e);
        }

        async Task<bool> IsThereAsync() =>
            await client.ExistsAsync(path, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false) is not null;
    }
}
