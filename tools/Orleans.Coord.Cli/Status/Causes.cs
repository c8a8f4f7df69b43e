namespace Orleans.Coord.Cli;

/// <summary>Finds causes that ZooKeeper's error codes cannot name, after a command has failed.</summary>
internal static class Causes
{
    /// <summary>A failure's message, with its cause if the servers show one.</summary>
    public static async Task<string> AddAsync(string message, Link link, CancellationToken cancellation)
    {
        try
        {
            if (message.Contains(Failures.UnknownCause, StringComparison.Ordinal))
            {
                ServerStatus[] servers = await StatusReader.ReadAsync(link.Settings, cancellation);
                return StatusChecks.OwnProblems(servers.Where(static one => !one.LacksQuorum), RefusesWrites)
                    .FirstOrDefault() is { } cause
                        ? message.Replace(Failures.UnknownCause, Text(cause), StringComparison.Ordinal)
                        : message;
            }

            // Without its chroot no path exists, so advice about one of them would mislead.
            return await MissingChrootAsync(link, cancellation) is { } missing ? Text(missing) : message;
        }
        catch (Exception e) when (e is OperationCanceledException || Failures.Explain(e) is not null)
        {
            return message;
        }

        static bool RefusesWrites(HealthProblem problem) => Health.RefusesWrites(problem.Check);

        static string Text(Finding finding) => $"{finding.What} {finding.Advice}";
    }

    /// <summary>A finding if the servers were named with a chroot that does not exist; else null.</summary>
    public static async Task<Finding?> MissingChrootAsync(Link link, CancellationToken cancellation) =>
        link.Settings is { Root.Length: > 1 } settings
        && await link.StatOrBlankAsync("/", cancellation) is null
            ? new(
                Severity.Bad, $"The chroot {settings.Root} that follows the servers' names does not exist.",
                $"Create it with `coord create -p {settings.Root} --servers {settings.ServerNames}`.")
            : null;
}
