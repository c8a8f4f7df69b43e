using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>A session, as the page shows it.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Client">Its client's address; null if its connection is not known here.</param>
/// <param name="SinceMs">When that client connected, milliseconds since 1970.</param>
/// <param name="TimeoutMs">Its time-out, milliseconds.</param>
/// <param name="Ephemerals">Its ephemeral znodes.</param>
/// <param name="Watches">The paths that it watches there.</param>
/// <param name="Requests">How many requests came over that connection.</param>
/// <param name="IsLocal">Whether only one member knows it.</param>
internal sealed record ListedSession(
    long Id, string? Client, long? SinceMs, long? TimeoutMs, IReadOnlyCollection<string> Ephemerals,
    IReadOnlyCollection<string> Watches, long? Requests = null, bool IsLocal = false);

/// <summary>The view of the sessions.</summary>
internal static class SessionList
{
    private const int MaxPaths = 100;

    /// <summary>The answer to the page. Sessions whose clients are known come first.</summary>
    public static JsonObject Compose(IReadOnlyCollection<ListedSession> all, bool isCutShort, ListFilter filter)
    {
        ListedSession[] found =
        [
            .. all.Where(one => filter.Matches(DashboardJson.Hex(one.Id)) || filter.Matches(one.Client)
                    || one.Ephemerals.Any(filter.Matches) || one.Watches.Any(filter.Matches))
                .OrderBy(one => (DashboardJson.Hex(one.Id) != filter.Text, one.Client is null, one.Id)),
        ];
        return ListFilter.Answer(
            "sessions", found.Take(ListFilter.MaxShown).Select(ToJson), found.Length, all.Count,
            isCutShort ? ["Sessions or watches are missing, because there are too many to list."] : []);

        JsonNode ToJson(ListedSession session) => new JsonObject
        {
            ["id"] = DashboardJson.Hex(session.Id),
            ["client"] = session.Client,
            ["since"] = session.SinceMs,
            ["timeout_ms"] = session.TimeoutMs,
            ["requests"] = session.Requests,
            ["local"] = session.IsLocal,
            ["ephemerals"] = First(session.Ephemerals),
            ["ephemeral_count"] = session.Ephemerals.Count,
            ["watches"] = First(session.Watches),
            ["watch_count"] = session.Watches.Count,
        };

        JsonArray First(IEnumerable<string> paths) => DashboardJson.Texts(
            paths.OrderByDescending(filter.Matches).ThenBy(static path => path, StringComparer.Ordinal).Take(MaxPaths));
    }
}
