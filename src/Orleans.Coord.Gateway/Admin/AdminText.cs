using Orleans.Coord.Jute;
using System.Globalization;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Gateway;

/// <summary>Parts of the admin server's answers.</summary>
internal static class AdminText
{
    /// <summary>
    /// Adds lines of the form <c>key=value</c> as entries. Skips others, such as the first line of <c>envi</c>.
    /// </summary>
    public static void AddPairs(JsonObject answer, string text)
    {
        foreach (string line in text.Split('\n'))
        {
            int equals = line.IndexOf('=', StringComparison.Ordinal);
            if (equals > 0)
            {
                answer[SnakeCase(line[..equals])] = Value(line[(equals + 1)..]);
            }
        }
    }

    /// <summary>A text as a number, if it is one.</summary>
    public static JsonNode Value(string text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out long whole) ? JsonValue.Create(whole)
        : double.TryParse(text, CultureInfo.InvariantCulture, out double number) && double.IsFinite(number)
            ? JsonValue.Create(number)
        : JsonValue.Create(text);

    /// <summary>A member, as in ZooKeeper's view of the quorum.</summary>
    private static JsonNode Member(MemberReport member) => new JsonObject
    {
        ["server_addresses"] = new JsonArray($"{member.Host}:{member.PeerPort}"),
        ["election_addresses"] = new JsonArray($"{member.Host}:{member.ElectionPort}"),
        ["client_address"] = member.ClientAddress,
        ["learner_type"] = member.IsObserver ? "OBSERVER" : "PARTICIPANT",
    };

    /// <summary>Adds the newest snapshot. If there is none, adds the values that ZooKeeper then has.</summary>
    public static void AddLastSnapshot(JsonObject answer, ReportSource from)
    {
        answer["zxid"] = from.Server.LastSnapshot is { } snapshot
            ? snapshot.Zxid.ToString("x", CultureInfo.InvariantCulture)
            : "ffffffffffffffff";
        answer["timestamp"] = from.Server.LastSnapshot?.TimestampMs ?? -1;
    }

    /// <summary>Adds the leader.</summary>
    public static void AddLeader(JsonObject answer, ReportSource from)
    {
        ServerStatistics server = from.Server;
        answer["is_leader"] = server.Mode is "leader" or "standalone";
        answer["leader_id"] = server.LeaderId;
        answer["leader_ip"] = server.Members.FirstOrDefault(one => one.Id == server.LeaderId)?.Host ?? "";
    }

    /// <summary>Adds the members that do not vote.</summary>
    public static void AddObservers(JsonObject answer, ReportSource from)
    {
        JsonNode?[] observers = [.. from.Server.Members.Where(static one => one.IsObserver).Select(Member)];
        answer["synced_observers"] = observers.Length;
        answer["observers"] = new JsonArray(observers);
    }

    /// <summary>Adds the members that vote.</summary>
    public static void AddVoters(JsonObject answer, ReportSource from) =>
        answer["current_config"] = new JsonObject(from.Server.Members
            .Where(static one => !one.IsObserver)
            .Select(static one => KeyValuePair.Create(
                one.Id.ToString(CultureInfo.InvariantCulture), (JsonNode?)Member(one))));

    /// <summary>Adds the clients. Those with TLS have a list of their own.</summary>
    public static void AddConnections(JsonObject answer, IEnumerable<ClientConnection> all, bool brief)
    {
        var plain = new JsonArray();
        var secure = new JsonArray();
        foreach (ClientConnection connection in all)
        {
            (connection.IsSecure ? secure : plain).Add((JsonNode)Connection(connection, brief));
        }

        answer["connections"] = plain;
        answer["secure_connections"] = secure;
    }

    /// <summary>Adds the sessions, by the time when they expire, and their ephemeral znodes.</summary>
    public static void AddSessions(JsonObject answer, IReadOnlyList<SessionReport> sessions)
    {
        answer["expiry_time_to_session_ids"] = Group(
            sessions.Where(static session => session.ExpiresAt is not null),
            static session => session.ExpiresAt!.Value.ToUnixTimeMilliseconds(),
            static session => JsonValue.Create(session.Id));
        var owners = new JsonObject();
        foreach (SessionReport session in sessions.Where(static session => session.Ephemerals.Count > 0))
        {
            owners[session.Id.ToString(CultureInfo.InvariantCulture)] =
                new JsonArray([.. session.Ephemerals.Select(static path => JsonValue.Create(path))]);
        }

        answer["session_id_to_ephemeral_paths"] = owners;
    }

    /// <summary>The group's elections, oldest first.</summary>
    public static JsonArray Elections(IReadOnlyList<ElectionReport> elections) =>
        new([.. elections.Select(static one => (JsonNode)Election(one))]);

    /// <summary>One election; times in milliseconds, null if they were not measured.</summary>
    public static JsonObject Election(ElectionReport election)
    {
        var answer = new JsonObject
        {
            ["timestamp"] = election.At.ToUnixTimeMilliseconds(),
            ["term"] = election.Term,
            ["leader_id"] = election.Leader,
            ["previous_leader_id"] = election.Before,
            ["won_here"] = election.IsOwn,
        };
        foreach ((string name, TimeSpan? time) in election.Times)
        {
            answer[name + "_ms"] = time is { } known ? Math.Round(known.TotalMilliseconds, 3) : null;
        }

        return answer;
    }

    /// <summary>Requests that took long, oldest first; times in milliseconds.</summary>
    public static JsonArray SlowRequests(IReadOnlyList<SlowRequestReport> requests) =>
        new([.. requests.Select(static one => (JsonNode)new JsonObject
        {
            ["timestamp"] = one.At.ToUnixTimeMilliseconds(),
            ["request"] = one.Request,
            ["session_id"] = $"0x{one.SessionId:x}",
            ["client"] = one.Client,
            ["total_ms"] = Math.Round(one.Total.TotalMilliseconds),
            ["queue_ms"] = Math.Round(one.Queue.TotalMilliseconds),
            ["forward_ms"] = Math.Round(one.Forward.TotalMilliseconds),
            ["sync_ms"] = Math.Round(one.Sync.TotalMilliseconds),
            ["commit_ms"] = Math.Round(one.Commit.TotalMilliseconds),
            ["apply_ms"] = Math.Round(one.Apply.TotalMilliseconds),
        })]);

    /// <summary>Adds the digests of the tree, oldest first.</summary>
    public static void AddDigests(JsonObject answer, IReadOnlyList<KeyValuePair<long, ulong>> digests) =>
        answer["digests"] = new JsonArray([.. digests.Select(static pair => new JsonObject
        {
            ["zxid"] = pair.Key,
            ["digest"] = pair.Value,
            ["digest_version"] = 2,
        })]);

    /// <summary>Adds the server's figures.</summary>
    public static void AddServer(JsonObject answer, ReportSource from)
    {
        (GatewayCounters counters, ServerStatistics server) = (from.Counters, from.Server);
        answer["version"] = ServerVersion.Text;
        answer["read_only"] = server.Mode == "read-only";
        answer["server_stats"] = new JsonObject
        {
            ["packets_sent"] = counters.PacketsSent.Value,
            ["packets_received"] = counters.PacketsReceived.Value,
            ["max_latency"] = counters.Latency.MaxMs,
            ["min_latency"] = counters.Latency.MinMs,
            ["avg_latency"] = counters.Latency.AverageMs,
            ["server_state"] = server.Mode,
            ["outstanding_requests"] = from.Budgets.Outstanding,
            ["last_processed_zxid"] = server.LastZxid,
            ["data_dir_size"] = server.Configuration.DataDirectoryBytes,
            ["log_dir_size"] = server.Configuration.LogDirectoryBytes,
            ["num_alive_client_connections"] = from.Connections.Count,
            ["uptime"] = ProcessFigures.UptimeMs(),
            ["provider_null"] = false,
        };
        answer["node_count"] = server.ZnodeCount;
    }

    /// <summary>Groups items by a key, with a list for each key.</summary>
    public static JsonObject Group<T, TKey>(IEnumerable<T> items, Func<T, TKey> key, Func<T, JsonNode?> value)
        where TKey : notnull
    {
        var groups = new JsonObject();
        foreach (IGrouping<TKey, T> group in items.GroupBy(key))
        {
            string name = Convert.ToString(group.Key, CultureInfo.InvariantCulture)!;
            groups[name] = new JsonArray([.. group.Select(value)]);
        }

        return groups;
    }

    private static JsonObject Connection(ClientConnection connection, bool brief)
    {
        ConnectionStatistics figures = connection.Statistics;
        var info = new JsonObject
        {
            ["remote_socket_address"] = connection.RemoteEndPoint.ToString(),
            ["interest_ops"] = figures.SessionId == 0 ? 0 : 1,
            ["outstanding_requests"] = connection.Outstanding,
            ["packets_received"] = figures.Received,
            ["packets_sent"] = figures.Sent,
        };
        if (!brief)
        {
            LatencyMeter latency = figures.Latency;
            info["session_id"] = figures.SessionId;
            info["last_operation"] = Operation.Of(figures.LastOperation).Name;
            info["established"] = figures.Established.ToUnixTimeMilliseconds();
            info["session_timeout"] = figures.TimeoutMs;
            info["last_cxid"] = figures.LastXid;
            info["last_zxid"] = figures.LastZxid;
            info["last_response_time"] = figures.LastResponseMs;
            info["last_latency"] = latency.LastMs;
            info["min_latency"] = latency.MinMs;
            info["avg_latency"] = (long)latency.AverageMs;
            info["max_latency"] = latency.MaxMs;
        }

        return info;
    }

    // Spells the keys of `conf` as ZooKeeper does: clientPort becomes client_port, and keys with dots stay.
    private static string SnakeCase(string key) => key.Contains('.', StringComparison.Ordinal)
        ? key
        : string.Concat(key.Select(static c => char.IsUpper(c) ? "_" + char.ToLowerInvariant(c) : c.ToString()));
}
