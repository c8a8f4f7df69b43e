using static Orleans.Coord.Gateway.FigureKind;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>The figures of the gateway and of the process. They do not need the replica.</summary>
internal static class GatewayFigures
{
    /// <summary>The clients and their requests.</summary>
    public static IEnumerable<Figure> OfClients(
        GatewayCounters counters, ConnectionTable connections, ClientBudgets budgets)
    {
        LatencyMeter latency = counters.Latency;
        return
        [
            new("num_alive_connections", Gauge, "Connections of clients.", connections.Count),
            new("avg_latency", Gauge, "Mean time of a request, milliseconds.", latency.AverageMs),
            new("min_latency", Gauge, "Shortest time of a request, milliseconds.", latency.MinMs),
            new("max_latency", Gauge, "Longest time of a request, milliseconds.", latency.MaxMs),
            new("outstanding_requests", Gauge, "Requests that are not answered yet.", budgets.Outstanding),
            new("packets_sent", Counter, "Replies and events sent to clients.", counters.PacketsSent.Value),
            new("packets_received", Counter, "Requests received from clients.", counters.PacketsReceived.Value),
            new("response_bytes", Counter, "Bytes of replies and events sent to clients.", counters.BytesSent.Value),
            new("bytes_received_count", Counter, "Bytes of requests received.", counters.BytesReceived.Value),
            new("connection_request_count", Counter, "Clients that connected.", counters.ConnectRequests.Value),
            new(
                "connection_rejected", Counter, "Connections refused because of a limit.",
                counters.ConnectionsRefused.Value),
            new(
                "connection_drop_count", Counter, "Connections closed because of invalid or missing input.",
                counters.ConnectionsMalformed.Value),
            new(
                "request_throttle_wait_count", Counter, "Times that a client had to wait because of too many requests.",
                budgets.Waits),
            new(
                "large_requests_rejected", Counter, "Connections closed because their requests kept the budget short.",
                budgets.ClosedForRequests),
            new("unsuccessful_handshake", Counter, "TLS handshakes that failed.", counters.FailedHandshakes.Value),
            new("outstanding_tls_handshake", Gauge, "TLS handshakes in progress.", counters.Handshakes.Value),
            new(
                "non_mtls_remote_conn_count", Counter, "Connections without TLS from other machines.",
                counters.PlainRemote.Value),
            new(
                "non_mtls_local_conn_count", Counter, "Connections without TLS from this machine.",
                counters.PlainLocal.Value),
            new(
                "connection_revalidate_count", Counter, "Clients that reconnected with their session.",
                counters.Returns.Value),
            new(
                "sessionless_connections_expired", Counter, "Connections closed because the client sent no connect "
                    + "request in time.",
                counters.ConnectionsSilent.Value),
            new(
                "snapshot_rate_limited_count", Counter, "Snapshots refused because the last one was too recent.",
                counters.TakesTooSoon.Value),
            new(
                "restore_rate_limited_count", Counter, "Restores refused because the last one was too recent.",
                counters.RestoresTooSoon.Value),
            new("restore_error_count", Counter, "Restores that failed.", counters.FailedRestores.Value),
            new(
                "coord_connections_over_limit", Counter, "Connections closed because the client exceeded a limit.",
                counters.ConnectionsOverLimit.Value),
            new(
                "coord_connections_unread", Counter, "Connections closed because the client did not read its output.",
                counters.ConnectionsUnread.Value),
            new(
                "coord_connections_evicted", Counter, "Idle connections closed in favour of new ones.",
                connections.Evicted),
            new(
                "coord_connection_faults", Counter, "Connections that failed because of a bug in the silo.",
                counters.ConnectionFaults.Value),
        ];
    }

    /// <summary>What the operating system and the runtime know about the process.</summary>
    public static IEnumerable<Figure> OfProcess()
    {
        const double MsPerSecond = 1000;
        long open = ProcessFigures.RecentFileDescriptors();
        long most = ProcessFigures.MaxFileDescriptors();
        GCMemoryInfo memory = GC.GetGCMemoryInfo();
        var figures = new List<Figure>
        {
            new("max_file_descriptor_count", Gauge, "Files and sockets that may be open.", most),
            new("open_file_descriptor_count", Gauge, "Files and sockets that are open.", open),
            new("uptime", Gauge, "Age of the process, milliseconds.", ProcessFigures.UptimeMs()),
            new("coord_cpu_ms", Counter, "Processor time of the process.", ProcessFigures.ProcessorMs())
            {
                BaseName = "process_cpu_seconds_total", Scale = 1 / MsPerSecond,
            },
            new("coord_resident_bytes", Gauge, "Memory of the process, bytes.", Environment.WorkingSet)
            {
                BaseName = "process_resident_memory_bytes",
            },
            new(
                "coord_heap_bytes", Gauge, "Managed heap after the last garbage collection, bytes.",
                memory.HeapSizeBytes),
            new("coord_gc_pause_ms", Counter, "Time for which garbage collections paused the process.",
                GC.GetTotalPauseDuration().TotalMilliseconds)
            {
                BaseName = "coord_gc_pause_seconds_total", Scale = 1 / MsPerSecond,
            },
            new("coord_threads", Gauge, "Threads of the thread pool.", ThreadPool.ThreadCount),
            new("coord_thread_queue", Gauge, "Work items that wait for a thread.", ThreadPool.PendingWorkItemCount),
        };
        for (int generation = 0; generation <= GC.MaxGeneration; generation++)
        {
            figures.Add(new("coord_gc_collections", Counter, "Collections.", GC.CollectionCount(generation))
            {
                Label = ("generation", generation.ToString(System.Globalization.CultureInfo.InvariantCulture)),
            });
        }

        return figures;
    }

    /// <summary>What the replica reported, if it serves.</summary>
    public static IEnumerable<Figure> OfTree(ServerStatistics server) =>
    [
        new("znode_count", Gauge, "Znodes.", server.ZnodeCount),
        new("ephemerals_count", Gauge, "Ephemeral znodes.", server.EphemeralCount),
        new("watch_count", Gauge, "Watches of this member's clients.", server.WatchCount),
        new("approximate_data_size", Gauge, "Bytes of all paths and data.", server.ApproximateDataBytes),
        new("global_sessions", Gauge, "Sessions of the whole ensemble.", server.SessionCount),
        new("local_sessions", Gauge, "Local sessions of this member.", server.LocalSessionCount),
    ];

    /// <summary>How long things took.</summary>
    public static IEnumerable<TimesFigure> Times(GatewayCounters counters)
    {
        const string Name = "coord_request_duration_seconds";
        const string Help = "Time from a request's arrival to its execution";
        return
        [
            new("readlatency", Name, Help, counters.Reads) { Label = ("kind", "read") },
            new("updatelatency", Name, Help, counters.Updates) { Label = ("kind", "write") },
            new("restore_time", "", "Time to restore a snapshot", counters.Restores),
        ];
    }
}
