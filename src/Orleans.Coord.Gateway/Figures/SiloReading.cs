namespace Orleans.Coord.Gateway;

/// <summary>
/// All metrics of a silo at one moment, and its health as judged from them. Prometheus, <c>mntr</c>, exporters, probes
/// and the dashboard all show this one reading. It can be taken without a leader.
/// </summary>
internal sealed class SiloReading
{
    private readonly Health _health;

    /// <param name="source">The gateway's own state; null for a silo without a port for clients.</param>
    /// <param name="server">The replica's state; null if it does not answer.</param>
    public SiloReading(ReportSource? source, ServerStatistics? server)
    {
        Server = server;
        Times = [.. source is null ? [] : GatewayFigures.Times(source.Counters), .. server?.Times ?? []];
        Figure[] measured =
        [
            .. server is null ? [] : GatewayFigures.OfTree(server),
            .. source is null ? [] : GatewayFigures.OfClients(source.Counters, source.Connections, source.Budgets),
            .. GatewayFigures.OfProcess(), .. server?.Figures ?? [],
        ];
        var values = new Dictionary<string, double>();
        foreach (Figure figure in measured)
        {
            values[figure.Word] = figure.Value;
        }

        if (TimesOf("fsynctime") is { } syncs)
        {
            (values["cnt_fsynctime"], values["p99_fsynctime"]) = (syncs.Count, syncs.QuantileMs(0.99));
        }

        Values = values;
        string state = server is null ? Health.Silent : server.IsServing ? server.Mode : "looking";
        _health = new Health(state, values, Time);
        HealthProblem[] ofHost =
            server?.WhyNotReady is { Length: > 0 } why ? [new("serving", Severity.Bad, why, "")] : [];
        Report = new(state, server?.LastZxid ?? 0, [.. ofHost, .. _health.Problems()])
        {
            DataBytes = server?.ApproximateDataBytes,
            UptimeMs = ProcessFigures.UptimeMs(),
        };
        Figures = [.. measured, .. Health.Checks.Select(ResultOf)];
    }

    /// <summary>When it was taken.</summary>
    public DateTimeOffset Time { get; } = DateTimeOffset.UtcNow;

    /// <summary>The replica's state; null if it does not answer.</summary>
    public ServerStatistics? Server { get; }

    /// <summary>The gauges and counters.</summary>
    public IReadOnlyList<Figure> Figures { get; }

    /// <summary>Their values, by their keys in <c>mntr</c> without <c>zk_</c>.</summary>
    public IReadOnlyDictionary<string, double> Values { get; }

    /// <summary>The histograms. They go on counting.</summary>
    public IReadOnlyList<TimesFigure> Times { get; }

    /// <summary>The silo's health.</summary>
    public HealthReport Report { get; }

    /// <summary>The gauges and counters, with the version and the state as labels, which <c>mntr</c> has not.</summary>
    public IReadOnlyList<Figure> Exported =>
    [
        new("coord_build_info", FigureKind.Gauge, "Always 1. The label is the silo's version.", 1)
        {
            Label = ("version", ServerVersion.Text),
        },
        new("coord_member_state", FigureKind.Gauge, "Always 1. The label is the member's state.", 1)
        {
            Label = ("state", Report.State),
        },
        .. Figures,
    ];

    /// <summary>Asks the replica, and takes a reading.</summary>
    public static async Task<SiloReading> TakeAsync(ReportSource source, ReportParts parts = ReportParts.None) =>
        new(source, await source.Replica.TryReadAlwaysAsync(parts));

    /// <inheritdoc cref="Health.WhyNotReady"/>
    public string? WhyNotReady(bool excludesSpace) => _health.WhyNotReady(excludesSpace) ?? Server?.WhyNotReady;

    /// <summary>The histogram with a key; null if there is none.</summary>
    public LatencyHistogram? TimesOf(string key) => Times.FirstOrDefault(one => one.Word == key)?.Times;

    private Figure ResultOf(string check) => new(
        "coord_health", FigureKind.Gauge, "Result of each check of health: 0 passed, 1 warning, 2 failure.",
        Report.Problems.Where(one => one.Check == check).Max(static one => (int?)one.Severity) ?? 0)
    {
        Label = ("check", check),
    };
}
