using System.Globalization;
using System.Text.Json.Nodes;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>The ensemble at a glance.</summary>
internal static class DashboardOverview
{
    private const string ReadOnly = "read-only";

    /// <summary>Composes the overview.</summary>
    public static JsonObject Compose(SiloReading reading)
    {
        ServerStatistics? server = reading.Server;
        var values = new JsonObject();
        foreach (Figure figure in reading.Figures)
        {
            values[figure.Label is { } label ? $"{figure.Key}:{label.Value}" : figure.Key] = figure.Value;
        }

        return new JsonObject
        {
            ["now"] = reading.Time.ToUnixTimeMilliseconds(),
            ["version"] = ServerVersion.Text,
            ["state"] = reading.Report.State,
            ["id"] = server?.Configuration.ServerId ?? 0,
            ["scope"] = "silo",
            ["leader"] = server is { LeaderId: > 0 } ? $"{server.LeaderId}" : null,
            ["election"] = server?.Elections is [.., var newest] ? AdminText.Election(newest) : null,
            ["slow_requests"] = AdminText.SlowRequests(server?.SlowRequests ?? []),
            ["data_directory"] = server?.Configuration.DataDirectory,
            ["last_zxid"] = DashboardJson.Hex(server?.LastZxid ?? 0),
            ["last_snapshot"] = server?.LastSnapshot is not { } snapshot ? null : new JsonObject
            {
                ["zxid"] = DashboardJson.Hex(snapshot.Zxid), ["timestamp"] = snapshot.TimestampMs,
            },
            ["members"] = new JsonArray([.. (server?.Members ?? [])
                .Select(one => (JsonNode)Member(one, server!, reading.Values))]),
            ["warnings"] = new JsonArray([.. reading.Report.Problems.Select(static one => (JsonNode)one.Text)]),
            // A degraded namespace still serves, and the map does not show it in red either.
            ["failing"] = reading.Report.Problems.Any(
                static one => one.Severity == Severity.Bad && one.Check != "namespace_degraded"),
            ["figures"] = values,
        };
    }

    private static JsonObject Member(
        MemberReport member, ServerStatistics server, IReadOnlyDictionary<string, double> values)
    {
        string id = member.Id.ToString(CultureInfo.InvariantCulture);
        double? Of(string key) => values.TryGetValue($"{key}_{id}", out double value) ? value : null;
        bool isOwn = member.Id == server.Configuration.ServerId;
        (bool? isWell, string state) = isOwn ? StateOf(server)
            : Of("coord_member_linked") == 0 ? (false, "cannot be reached")
            : Of("coord_member_synced") is { } synced ? (synced == 1, synced == 1 ? "up to date" : "behind")
            : Of("coord_member_linked") == 1 ? (true, "connected")
            : ((bool?)null, "not known here");
        return new JsonObject
        {
            ["name"] = id,
            ["own"] = isOwn,
            ["role"] = member.Id == server.LeaderId ? "leader"
                : member.IsObserver ? "observer"
                : server.LeaderId > 0 && Of("coord_member_linked") != 0 ? "follower"
                : "voter",
            ["address"] = $"{member.Host}:{member.PeerPort}",
            ["clients"] = member.ClientAddress,
            ["well"] = isWell,
            ["state"] = state,
            ["lag"] = isOwn && server.Mode == "leader" ? 0 : Of("coord_member_lag"),
            ["feature_level"] = isOwn ? values.GetValueOrDefault("coord_feature_level")
                : Of("coord_member_feature_level"),
            ["compared"] = Of("coord_member_compared_zxid") is > 0 and { } zxid ? DashboardJson.Hex((long)zxid) : null,
            ["diverged"] = Of("coord_member_diverged") == 1,
        };
    }

    private static (bool IsWell, string State) StateOf(ServerStatistics server) =>
        !server.IsServing ? (false, "serves no clients")
        : server.Mode == ReadOnly ? (false, "serves only reads")
        : (true, "serves clients");
}
