using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Figures;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Decides what happens when Orleans cannot continue, usually because the other silos have declared this one dead.
/// Orleans itself would end the process, with hundreds of lines of stack traces.
/// </summary>
/// <param name="loggers">Flushed before the process ends.</param>
/// <param name="canRejoin">Whether the replica works without Orleans. If not, the process ends.</param>
internal sealed partial class OrleansEnd(ILoggerFactory loggers, bool canRejoin) : IFatalErrorHandler
{
    private readonly ILogger _logger = loggers.CreateLogger("Orleans.Coord.Silo");
    private readonly TaskCompletionSource _dropped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when this silo must join the cluster again.</summary>
    public Task Dropped => _dropped.Task;

    /// <summary>Completes <see cref="Dropped"/>, if this silo can join again.</summary>
    public void Drop(string reason)
    {
        if (canRejoin && _dropped.TrySetResult())
        {
            Rejoins(_logger, reason);
        }
    }

    /// <inheritdoc/>
    public bool IsUnexpected(Exception exception) => exception is not ThreadAbortException;

    /// <inheritdoc/>
    public void OnFatalException(object? sender, string? context, Exception? exception)
    {
        // Orleans adds its whole table of members.
        string reason = exception?.Message ?? context?.Split(" Membership:")[0].Split("Reason: ")[^1] ?? "unknown.";
        if (canRejoin)
        {
            Drop(reason);
            return;
        }

        SiloLog.OrleansEnded(_logger, reason);
        loggers.Dispose();
        // Ends at once, because another silo may already own the log.
        using var self = Process.GetCurrentProcess();
        self.Kill();
    }

    [LoggerMessage(
        459, LogLevel.Warning,
        "Orleans has dropped this silo: {Reason} The silo joins the cluster again. Meanwhile it serves ZooKeeper "
        + "clients, but no Orleans clients. If this happens again, check the machine's load and its network")]
    private static partial void Rejoins(ILogger logger, string reason);
}
