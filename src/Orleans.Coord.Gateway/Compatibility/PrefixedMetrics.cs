namespace Orleans.Coord.Gateway;

/// <summary>
/// The names that the first release's <c>/metrics</c> had: the keys of its <c>mntr</c>, with <c>zk_</c>. The list never
/// grows. It has no <c>up</c>, because Prometheus makes a series of that name itself.
/// </summary>
internal static class PrefixedMetrics
{
    private static readonly string[] _keys =
    [
        "ephemerals_count", "num_alive_connections", "avg_latency", "outstanding_requests", "znode_count",
        "global_sessions", "packets_sent", "packets_received", "watch_count", "min_latency", "max_latency",
        "max_file_descriptor_count", "open_file_descriptor_count", "approximate_data_size", "local_sessions", "uptime",
        "connection_rejected", "connection_drop_count", "request_throttle_wait_count", "large_requests_rejected",
        "unsuccessful_handshake", "coord_term", "coord_disk_low", "coord_writes_stopped", "coord_feature_level",
        "coord_digest_agreed_zxid", "coord_quota_refused_writes", "coord_quota_soft_exceeded_writes",
    ];

    /// <summary>The metrics under these names. None while the silo does not serve: alerts may rely on that.</summary>
    public static IEnumerable<Figure> Of(SiloReading reading) => reading.Server is not { IsServing: true } server ? [] :
    [
        Make("version", 1) with { Label = ("value", ServerVersion.Text) },
        Make("server_state", 1) with { Label = ("value", server.Mode) },
        .. _keys.Where(reading.Values.ContainsKey).Select(key => Make(key, reading.Values[key])),
    ];

    private static Figure Make(string key, double value) =>
        new("zk_" + key, FigureKind.Gauge, "The line of mntr with this name.", value);
}
