using System.Runtime.CompilerServices;

namespace Orleans.Coord.Cli;

/// <summary>Lists children by name, in pages, so that no reply has to hold all names of a large znode.</summary>
internal static class ChildPages
{
    /// <summary>The first children after a name; null if the znode does not exist.</summary>
    public static async Task<ZnodeChildrenPage?> ReadAsync(
        Link link, string path, string? after, int most, CancellationToken cancellation)
    {
        try
        {
            return await link.AskAsync(
                (client, limit) => client.GetChildrenPageAsync(path, after, most, limit), cancellation);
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
}
