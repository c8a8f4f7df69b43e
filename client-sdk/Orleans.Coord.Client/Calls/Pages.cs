using System.Runtime.CompilerServices;

namespace Orleans.Coord.Client;

/// <summary>Lists of children in pages.</summary>
internal static class Pages
{
    /// <summary>Makes a page from the whole list, for servers without the extension.</summary>
    public static async Task<ZnodeChildrenPage> CutFromListAsync(
        ICoordClient client, string path, string? after, int limit, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
        ZnodeChildren all = await client.GetChildrenAsync(path, cancellationToken).ConfigureAwait(false);
        string[] following = [.. all.Names.Where(name => string.CompareOrdinal(name, after) > 0)];
        return new([.. following.Order(StringComparer.Ordinal).Take(limit)], all.Stat, following.Length > limit);
    }

    /// <inheritdoc cref="CoordClientExtensions.EnumerateChildrenAsync"/>
    public static async IAsyncEnumerable<string> EnumerateAsync(
        ICoordClient client, string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? after = null;
        for (bool more = true; more;)
        {
            // Without a limit of ours, a server with pages chooses their size, and one without is asked only once.
            ZnodeChildrenPage page =
                await client.GetChildrenPageAsync(path, after, int.MaxValue, cancellationToken).ConfigureAwait(false);
            more = page.HasMore && page.Names.Count > 0;
            foreach (string name in page.Names)
            {
                yield return after = name;
            }
        }
    }
}
