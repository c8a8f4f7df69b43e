using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Gateway;

/// <summary>The table of reports: four-letter words, admin commands, or both.</summary>
internal static class AllReports
{
    private static readonly Report[] _rows =
    [
        new("configuration", "conf", "config")
        {
            Text = AppendConfiguration,
            Json = static (answer, from) =>
            {
                var text = new StringBuilder();
                AppendConfiguration(text, from);
                AdminText.AddPairs(answer, text.ToString());
            },
        },
        new("connection_stat_reset", "crst")
        {
            Change = static from => from.Connections.ResetStatistics(),
            Text = static (text, _) => text.Append("Connection stats reset.\n"),
        },
        new("connections", "cons")
        {
            ListsConnections = true,
            Text = static (text, from) => ServerText.AppendConnections(text, from.Connections.All, brief: false),
            Json = static (answer, from) => AdminText.AddConnections(answer, from.Connections.All, brief: false),
        },
        new("dirs")
        {
            Text = static (text, from) => ConfigurationText.AppendSizes(text, from.Server.Configuration),
            Json = static (answer, from) =>
            {
                answer["datadir_size"] = from.Server.Configuration.DataDirectoryBytes;
                answer["logdir_size"] = from.Server.Configuration.LogDirectoryBytes;
            },
        },
        new("dump")
        {
            Parts = ReportParts.Sessions,
            Text = static (text, from) => DumpText.Append(text, from.Server, from.Connections.All),
            Json = static (answer, from) =>
                AdminText.AddSessions(answer, [.. from.Server.LocalSessions ?? [], .. from.Server.Sessions]),
        },
        new("elections")
        {
            Needs = ReportNeeds.Replica,
            Parts = ReportParts.Elections,
            Json = static (answer, from) => answer["elections"] = AdminText.Elections(from.Server.Elections),
        },
        new("environment", "env", "envi")
        {
            Needs = ReportNeeds.Nothing,
            Text = static (text, _) => text.Append(EnvironmentText.Compose()),
            Json = static (answer, _) => AdminText.AddPairs(answer, EnvironmentText.Compose()),
        },
        new("get_trace_mask", "gtmk")
        {
            Needs = ReportNeeds.Nothing, Text = AppendTraceMask, Json = AddTraceMask,
        },
        new("hash")
        {
            Parts = ReportParts.Digests,
            Text = static (text, from) => text.AppendJoin("", from.Server.Digests.Select(static pair =>
                string.Create(CultureInfo.InvariantCulture, $"{pair.Key:x}: {pair.Value}\n"))),
            Json = static (answer, from) => AdminText.AddDigests(answer, from.Server.Digests),
        },
        new("health", HealthReport.Word)
        {
            Needs = ReportNeeds.Replica,
            IsHealth = true,
            Text = static (text, from) => text.Append(HealthOf(from).AddTo([]).ToJsonString()).Append('\n'),
            Json = static (answer, from) => HealthOf(from).AddTo(answer),
        },
        new("initial_configuration", "icfg")
        {
            Json = static (answer, from) => answer["initial_configuration"] = from.Server.Configuration.Members,
        },
        new("is_read_only", "isro")
        {
            Text = static (text, from) => text.Append(from.Server.Mode == "read-only" ? "ro" : "rw"),
            NotServing = "null",
            Json = static (answer, from) => answer["read_only"] = from.Server.Mode == "read-only",
        },
        new("last_snapshot", "lsnp") { Json = AdminText.AddLastSnapshot },
        new("leader", "lead") { Json = AdminText.AddLeader },
        new("monitor", "mntr")
        {
            Parts = ReportParts.Quotas,
            Text = static (text, from) => MonitorText.Append(text, MonitorText.Figures(from)),
            Json = static (answer, from) =>
            {
                foreach ((string key, string value) in MonitorText.Figures(from))
                {
                    answer[key["zk_".Length..]] = AdminText.Value(value);
                }
            },
        },
        // Observers keep no statistics of their own here, so there is nothing to reset.
        new("observer_connection_stat_reset", "orst") { Change = static _ => { } },
        new("observers", "obsr") { Json = AdminText.AddObservers },
        new("ruok")
        {
            Needs = ReportNeeds.Nothing, Text = static (text, _) => text.Append("imok"),
        },
        new("server_stats", "srvr")
        {
            Text = static (text, from) =>
                ServerText.Append(text, from, withClients: false),
            Json = AdminText.AddServer,
        },
        new("set_trace_mask", "stmk")
        {
            Needs = ReportNeeds.Nothing,
            Change = static from => from.TraceMask.Value = from.Argument,
            Text = AppendTraceMask,
            Json = AddTraceMask,
        },
        new("slow_requests")
        {
            Needs = ReportNeeds.Replica,
            Parts = ReportParts.SlowRequests,
            Json = static (answer, from) => answer["slow_requests"] = AdminText.SlowRequests(from.Server.SlowRequests),
        },
        // If the silo can take snapshots, the admin server sends a file instead.
        new("snapshot", "snap") { Refusal = "This silo takes no snapshots for the admin server" },
        new("stat_reset", "srst")
        {
            Change = static from => from.Counters.Reset(),
            Text = static (text, _) => text.Append("Server stats reset.\n"),
        },
        new("stats", "stat")
        {
            ListsConnections = true,
            Text = static (text, from) =>
                ServerText.Append(text, from, withClients: true),
            Json = static (answer, from) =>
            {
                AdminText.AddServer(answer, from);
                AdminText.AddConnections(answer, from.Connections.All, brief: true);
            },
        },
        new("system_properties", "sysp")
        {
            Needs = ReportNeeds.Nothing,
            Json = static (answer, _) => answer["coord.version"] = ServerVersion.Text,
        },
        new("voting_view") { Json = AdminText.AddVoters },
        new("watch_summary", "wchs")
        {
            Text = static (text, from) => WatchText.AppendSummary(text, from.Server),
            Json = static (answer, from) =>
            {
                answer["num_connections"] = from.Server.WatchingSessions;
                answer["num_paths"] = from.Server.WatchedPaths;
                answer["num_total_watches"] = from.Server.WatchCount;
            },
        },
        new("watches", "wchc")
        {
            Parts = ReportParts.Watches,
            Text = static (text, from) => WatchText.AppendBySession(text, from.Server.Watches),
            Json = static (answer, from) => answer["session_id_to_watched_paths"] = AdminText.Group(
                from.Server.Watches, static watch => watch.SessionId, static watch => JsonValue.Create(watch.Path)),
        },
        new("watches_by_path", "wchp")
        {
            Parts = ReportParts.Watches,
            Text = static (text, from) => WatchText.AppendByPath(text, from.Server.Watches),
            Json = static (answer, from) => answer["path_to_session_ids"] = AdminText.Group(
                from.Server.Watches, static watch => watch.Path, static watch => JsonValue.Create(watch.SessionId)),
        },
        new("zabstate")
        {
            Json = static (answer, from) =>
            {
                answer["voting"] = from.Server.Mode is "leader" or "follower";
                answer["zabstate"] =
                    from.Server.Mode switch { "standalone" => "", "read-only" => "election", _ => "broadcast" };
            },
        },
    ];

    private static readonly Dictionary<string, Report> _byName =
        _rows.SelectMany(static row => row.Names, static (row, name) => (row, name))
            .ToDictionary(static pair => pair.name, static pair => pair.row);

    /// <summary>The reports with a four-letter word, by that word.</summary>
    public static IReadOnlyDictionary<string, Report> ByWord { get; } =
        _rows.Where(static row => row.Word is not null).ToDictionary(static row => row.Word!);

    /// <summary>The admin server's names for its reports, in their order.</summary>
    public static IEnumerable<string> Names => _rows.Select(static row => row.Name);

    /// <summary>The report with a name or short name of the admin server; null for none.</summary>
    public static Report? Find(string name) => _byName.GetValueOrDefault(name);

    private static void AppendConfiguration(StringBuilder text, ReportSource from) => ConfigurationText.Append(
        text, from.Options, from.Server.Configuration, from.Ports().Plain, from.Ports().Tls);

    private static void AppendTraceMask(StringBuilder text, ReportSource from) =>
        text.Append(CultureInfo.InvariantCulture, $"{from.TraceMask.Value}");

    private static void AddTraceMask(JsonObject answer, ReportSource from) =>
        answer["tracemask"] = from.TraceMask.Value;

    private static HealthReport HealthOf(ReportSource from) =>
        new SiloReading(from, from.Server).Report with { IsCarried = from.IsCarried };
}
