using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Learns that an Orleans of our own cannot continue, usually because the other silos have declared it dead. Orleans
/// itself would end the process. We build a new one instead.
/// </summary>
/// <param name="loggers">Learn the reason.</param>
/// <param name="hasDisk">Whether the replica works without Orleans.</param>
internal sealed partial class OrleansEnd(ILoggerFactory loggers, bool hasDisk) : IFatalErrorHandler
{
    /// <summary>The usual reason.</summary>
    public const string DeclaredDead = "The others have declared it dead.";

    private readonly ILogger _logger = loggers.CreateLogger("Orleans.Coord.Silo");
    private readonly TaskCompletionSource _dropped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when this silo must join the cluster again.</summary>
    public Task Dropped => _dropped.Task;

    /// <summary>Completes <see cref="Dropped"/>.</summary>
    public void Drop(string reason)
    {
        if (!_dropped.TrySetResult())
        {
            return;
        }

        if (hasDisk)
        {
            Rejoins(_logger, reason);
        }
        else
        {
            RejoinsStore(_logger, reason);
        }
    }

    /// <inheritdoc/>
    public bool IsUnexpected(Exception exception) => exception is not ThreadAbortException;

    /// <inheritdoc/>
    public void OnFatalException(object? sender, string? context, Exception? exception)
    {
        // Orleans adds its whole table of members.
        string reason = exception?.Message ?? context?.Split(" Membership:")[0].Split("Reason: ")[^1] ?? "unknown.";
        Drop(!hasDisk && reason.Contains("this silo as Dead", StringComparison.Ordinal) ? DeclaredDead : reason);
    }

    [LoggerMessage(
        459, LogLevel.Warning,
        "Orleans has dropped this silo: {Reason} The silo joins the cluster again. Meanwhile it serves ZooKeeper "
        + "clients, but no Orleans clients. If this happens again, check the machine's load and its network")]
    private static partial void Rejoins(ILogger logger, string reason);

    [LoggerMessage(
        1302, LogLevel.Warning,
        "This process has lost its place among the others: {Reason} It joins them again, and keeps its locks if its "
        + "session lasts until then. If this happens again, check for long pauses of the process, and its network")]
    private static partial void RejoinsStore(ILogger logger, string reason);
}
