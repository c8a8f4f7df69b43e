using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>
/// One step through a znode's children, for the page's lists. It takes one page of names from the server, and gives the
/// browser a screenful of those that contain the filter, and where to go on.
/// </summary>
/// <param name="filter">A part of the name, in any letter case; empty for all.</param>
internal sealed class ChildSearch(string filter)
{
    /// <summary>The most names of one answer.</summary>
    public const int MaxNames = 200;

    /// <summary>How many names to ask the server for. Each page costs it a look at all children.</summary>
    public int Limit => filter.Length == 0 ? MaxNames : Jute.ListPageRequest.MaxNames;

    /// <summary>The answer to the page. Its field <c>next</c> is null after the last child.</summary>
    /// <param name="names">The server's page, in order.</param>
    /// <param name="stat">The parent's stat.</param>
    /// <param name="hasMore">Whether more names follow.</param>
    public JsonObject Answer(IReadOnlyList<string> names, Stat stat, bool hasMore)
    {
        string[] found =
            [.. names.Where(name => name.Contains(filter, StringComparison.OrdinalIgnoreCase)).Take(MaxNames + 1)];
        return new JsonObject
        {
            ["names"] = DashboardJson.Texts(found.Take(MaxNames)),
            ["next"] = found.Length > MaxNames ? found[MaxNames - 1] : hasMore ? names[^1] : null,
            ["total"] = stat.NumChildren,
            ["pzxid"] = DashboardJson.Hex(stat.Pzxid),
            ["error"] = null,
        };
    }
}
