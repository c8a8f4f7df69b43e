using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Fails while one of the application's singletons fails, on whichever host, or cannot run at all. It also fails while
/// a leader service fails in this process.
/// </summary>
internal sealed class SingletonsHealthCheck(WorkHost work) : IHealthCheck
{
    /// <summary>Its name, unless the application gives it another.</summary>
    public const string Name = "coord-singletons";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        SingletonClass[] classes = [.. work.Singletons.SelectMany(static host => host.Classes)];
        bool isOnStandby = !work.Gate.IsOpen;
        IEnumerable<string?> found = isOnStandby
            ? await Task.WhenAll(classes.Select(one => LackOfHostAsync(one, cancellationToken))).ConfigureAwait(false)
            : classes.Select(ProblemOf).Concat(work.Leaders.Select(static leader => leader.Problem));
        string[] problems = [.. found.OfType<string>()];
        string allIsWell = isOnStandby ? "This host is on standby." : "No singleton or leader service fails.";
        return problems.Length > 0
            ? new(context.Registration.FailureStatus, string.Join(' ', problems))
            : HealthCheckResult.Healthy(allIsWell);
    }

    private static string? ProblemOf(SingletonClass kind)
    {
        string? problem = CoordSingletonStatus.ProblemOf(
            from one in kind.Survey().Records
            where one.Record.IsFailing
            select new CoordSingletonStatus(kind.Name, kind.ShownKey(one.Key), one.Record, hosts: 1, holder: null));
        return (kind.Fault ?? kind.Host.Fault) is { } fault
            ? $"{problem} The singleton {kind.Name} cannot run here: {fault.Message.TrimEnd('.')}.".TrimStart()
            : problem;
    }

    // After a swap of two slots, all hosts may be on standby.
    private static async Task<string?> LackOfHostAsync(SingletonClass kind, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Patience);
        try
        {
            CoordClient client = await kind.Host.Source.GetAsync(limit.Token).ConfigureAwait(false);
            ILookup<string, string> hosts = await new SingletonReader(new ClientTree(client, limit.Token))
                .ReadHostsAsync(kind.Host.Paths).ConfigureAwait(false);
            return kind.Kinds.All(offer => hosts.Contains(offer.Name))
                ? null
                : $"The singleton {kind.Name} does not run: this host is on standby, and no other has it.";
        }
        catch (Exception e) when (e is CoordException or OperationCanceledException)
        {
            // The client's own check shows that no server answers.
            return null;
        }
    }

    /// <summary>Among the services, it says that the application has added the check itself.</summary>
    public sealed class Added;
}
