using System.Runtime.CompilerServices;

namespace Orleans.Coord.Cli;

/// <summary>
/// Lists children by name, however many there are. A server looks at all children for each page, so one plain list is
/// far cheaper than all pages. Pages are for a part of the children, and for more names than one reply can hold.
/// </summary>
internal static class ChildPages
{
    // Sorting a larger page out of a million names takes a server seconds.
    private const int PageNames = 20_000;

    /// <summary>The first children after a name, or all children; null if the znode does not exist.</summary>
    public static async Task<ZnodeChildrenPage?> ReadAsync(
        Link link, string path, string? after, int most, CancellationToken cancellation)
    {
        try
        {
            return (after is null && most > PageNames ? await TryAllAsync(link, path, cancellation) : null)
                ?? await link.AskAsync(
                    (client, limit) => client.GetChildrenPageAsync(path, after, Math.Min(most, PageNames), limit),
                    cancellation);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoNode)
        {
            return null;
        }
    }

    /// <summary>The names of a page, and of all pages after it. Each page has its own time limit.</summary>
    public static async IAsyncEnumerable<string> NamesAsync(
        Link link, string path, ZnodeChildrenPage? page, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (page is { Names: [.., var last] })
        {
            foreach (string name in page.Names)
            {
                yield return name;
            }

            page = page.HasMore ? await ReadAsync(link, path, last, int.MaxValue, cancellation) : null;
        }
    }

    private static async Task<ZnodeChildrenPage?> TryAllAsync(Link link, string path, CancellationToken cancellation)
    {
        try
        {
            ZnodeChildren all =
                await link.AskAsync((client, limit) => client.GetChildrenAsync(path, limit), cancellation);
            string[] names = [.. all.Names];
            Array.Sort(names, StringComparer.Ordinal);
            return new ZnodeChildrenPage(names, all.Stat, false);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.BadArguments)
        {
            // The names do not fit into one reply.
            return null;
        }
    }
}
