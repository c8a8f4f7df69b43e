using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>The dashboard's first view, from the servers' answers to four-letter words.</summary>
internal static class EnsembleOverview
{
    private const string Leader = "leader";
    private static readonly string[] _parts = ["leader_election", "propagation", "sync", "commit", "consistency"];

    // The first list is summed over all servers. The second comes from the one server that reports the most.
    private static readonly string[] _sums =
    [
        "packets_received", "num_alive_connections", "watch_count", "outstanding_requests", "coord_gc_pause_ms",
        "coord_gc_collections_0", "coord_gc_collections_1", "coord_gc_collections_2",
    ];

    private static readonly string[] _ofOne =
    [
        "znode_count", "approximate_data_size", "ephemerals_count", "global_sessions", "coord_term",
        "coord_feature_level", "coord_backup_age_ms", "coord_backup_zxid", "coord_tree_bytes", "coord_tree_max_bytes",
    ];

    /// <summary>Composes the whole view.</summary>
    public static JsonObject Compose(IReadOnlyList<ServerStatus> servers)
    {
        ServerStatus? leader = servers.FirstOrDefault(static one => one.Role == Leader);
        ServerStatus? best = leader ?? servers.FirstOrDefault(static one => one.Role is not null);
        bool isAlone = servers is [{ Role: "standalone" }];
        List<Finding> findings = StatusChecks.Find(servers);
        return new JsonObject
        {
            ["now"] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            ["scope"] = "ensemble",
            ["version"] = string.Join(", ", servers.Select(static one => one.Version).OfType<string>().Distinct()),
            ["state"] = isAlone ? "standalone" : servers.Count == 1 ? "1 server" : $"{servers.Count} servers",
            ["leader"] = leader?.Server.ToString(),
            ["last_zxid"] = DashboardJson.Hex(servers.Max(static one => one.Zxid) ?? 0),
            ["members"] = new JsonArray([.. servers.Select(
                one => (JsonNode)Member(one, servers.Max(static other => other.Zxid)))]),
            ["warnings"] = new JsonArray([.. findings.Select(
                static finding => JsonValue.Create($"{finding.What} {finding.Advice}".Trim()))]),
            ["failing"] = findings.Exists(static finding => finding.Severity == Severity.Bad),
            ["figures"] = Figures(servers, best),
        };
    }

    /// <summary>The newest election, which the current leader won, if the servers report it.</summary>
    public static JsonObject Elections(IReadOnlyList<ServerStatus> servers)
    {
        var elections = new JsonArray();
        if (servers.FirstOrDefault(static one => one.Role == Leader) is { } leader
            && leader.Figure("coord_last_election_ms_propagation") is not null)
        {
            var election = new JsonObject { ["leader"] = leader.Server.ToString(), ["won_here"] = true };
            foreach (string part in _parts)
            {
                election[part + "_ms"] = leader.Figure("coord_last_election_ms_" + part);
            }

            elections.Add((JsonNode)election);
        }

        return new JsonObject
        {
            ["elections"] = elections, ["alone"] = servers is [{ Role: "standalone" }], ["scope"] = "ensemble",
            ["error"] = servers.All(static one => one.Problem is not null) ? "No server serves clients now." : null,
        };
    }

    private static JsonObject Member(ServerStatus server, long? newest) => new()
    {
        ["name"] = server.Server.ToString(),
        ["role"] = server.Role ?? "unknown",
        ["well"] = server.Problem is null ? server.IsSilent ? null : !server.LacksQuorum : false,
        ["state"] = server.Problem ?? (server.IsSilent ? "reports nothing" : server.LacksQuorum ? "has no quorum"
            : "serves clients"),
        ["lag"] = server.Role is "standalone" ? null : Zxids.Lag(newest, server.Zxid),
        ["term"] = server.Figure("coord_term"),
        ["feature_level"] = server.Figure("coord_feature_level"),
        ["compared"] = server.Figure("coord_digest_agreed_zxid") is > 0 and { } agreed
            ? DashboardJson.Hex(agreed) : null,
        ["diverged"] = server.Figure("coord_writes_stopped") > 0,
        ["connections"] = server.Connections,
        ["latency"] = server.LatencyMs?.Average,
        ["version"] = server.Version,
    };

    private static JsonObject Figures(IReadOnlyList<ServerStatus> servers, ServerStatus? best)
    {
        var figures = new JsonObject();
        foreach (string name in _sums)
        {
            long?[] known = [.. servers.Select(one => one.Figure(name)).Where(static value => value is not null)];
            // The silo's own dashboard uses these names.
            figures[name.Replace("collections_", "collections:", StringComparison.Ordinal)] =
                known.Length == 0 ? null : known.Sum();
        }

        foreach (string name in _ofOne)
        {
            figures[name] = best?.Figure(name);
        }

        // Each silo counts the expired sessions of the whole ensemble.
        figures["stale_sessions_expired"] = Worst(servers, "stale_sessions_expired");
        figures["packets_received"] ??= servers.Sum(static one => one.Received);
        figures["num_alive_connections"] ??= servers.Sum(static one => one.Connections);
        figures["outstanding_requests"] ??= servers.Sum(static one => one.Outstanding);
        figures["znode_count"] ??= best?.Znodes;
        figures["approximate_data_size"] ??= best?.DataBytes;
        foreach (string part in (string[])["p50", "p99"])
        {
            figures["request_" + part] = Worst(servers, part + "_readlatency", part + "_updatelatency");
            figures["sync_" + part] = Worst(servers, part + "_fsynctime");
        }

        return figures;
    }

    private static long? Worst(IReadOnlyList<ServerStatus> servers, params string[] names) =>
        names.Max(name => servers.Max(one => one.Figure(name)));
}
