namespace Orleans.Coord.Gateway;

/// <summary>All figures of a silo, with a leader or without.</summary>
internal static class AllFigures
{
    /// <summary>Reads them, in the form for Prometheus.</summary>
    public static async Task<(IReadOnlyList<Figure> Figures, IReadOnlyList<TimesFigure> Times)> ReadAsync(
        IServerReport? report, GatewayCounters counters, ConnectionTable connections, SharedIntake intake)
    {
        ServerStatistics? server = await report.TryReadAlwaysAsync(ReportParts.Quotas);
        IEnumerable<Figure> figures = GatewayFigures.OfClients(counters, connections, intake)
            .Concat(GatewayFigures.OfProcess());
        if (server is not null)
        {
            figures = GatewayFigures.OfTree(server).Concat(figures).Concat(server.Figures);
        }

        Figure build = new("coord_build_info", FigureKind.Gauge, "Always 1. The label is the silo's version.", 1)
        {
            Label = ("version", ServerVersion.Text),
        };
        Figure state = new("coord_member_state", FigureKind.Gauge, "Always 1. The label is the member's state.", 1)
        {
            Label = ("state", server?.Mode ?? "silent"),
        };
        return ([build, state, .. figures], [.. GatewayFigures.Times(counters), .. server?.Times ?? []]);
    }
}
