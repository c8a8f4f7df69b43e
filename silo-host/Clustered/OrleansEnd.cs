using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Ends the process when Orleans cannot continue, because the other silos have declared this one dead. Orleans' own way
/// prints hundreds of lines of stack traces.
/// </summary>
/// <param name="loggers">Flushed before the process ends.</param>
internal sealed class OrleansEnd(ILoggerFactory loggers) : IFatalErrorHandler
{
    /// <inheritdoc/>
    public bool IsUnexpected(Exception exception) => exception is not ThreadAbortException;

    /// <inheritdoc/>
    public void OnFatalException(object? sender, string? context, Exception? exception)
    {
        // Orleans adds its whole table of members.
        string reason = exception?.Message ?? context?.Split(" Membership:")[0] ?? "unknown";
        SiloLog.OrleansEnded(loggers.CreateLogger("Orleans.Coord.Silo"), reason);
        loggers.Dispose();
        Console.Error.WriteLine("coord: Orleans has ended this silo. " + reason);
        // Ends at once, because another silo may already run this one's replica.
        using var self = Process.GetCurrentProcess();
        self.Kill();
    }
}
