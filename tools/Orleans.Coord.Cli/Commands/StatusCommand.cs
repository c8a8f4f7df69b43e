namespace Orleans.Coord.Cli;

/// <summary><c>coord status</c>.</summary>
internal sealed class StatusCommand() : CliCommand("status", "Show the state of all servers on one screen")
{
    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord status --servers a:2181,b:2181,c:2181", "three servers"),
        ("coord status -q || page-somebody", "for scripts: prints only failures; then 1, or 3 if no server answers"),
    ];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        ServerStatus[] servers = await StatusReader.ReadAsync(context.Link.Settings, context.Cancellation);
        List<Finding> findings = StatusChecks.Find(servers);
        if (context.Json)
        {
            context.WriteJson(StatusScreen.ToJson(servers, findings));
        }
        else if (!context.Quiet)
        {
            context.Terminal.Rich().Write(StatusScreen.Compose(
                servers, null, findings, context.Terminal.Width));
        }
        else
        {
            // Whoever is paged needs the cause.
            foreach (Finding failure in findings.Where(static finding => finding.Severity == Severity.Bad))
            {
                failure.Write(context.Terminal.Error, context.Terminal.ErrorPaint);
            }
        }

        return CodeOf(servers, findings);
    }

    /// <summary>The exit code for these findings.</summary>
    internal static int CodeOf(IReadOnlyList<ServerStatus> servers, IReadOnlyList<Finding> findings) =>
        servers.All(static server => server.Problem is not null) ? ExitCode.Unreachable
        : findings.Any(static finding => finding.Severity == Severity.Bad) ? ExitCode.Failed
        : ExitCode.Ok;
}
