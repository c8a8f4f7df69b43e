using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Decides what a recipe in the background does when a server refuses something. Most refusals are temporary, as with a
/// full disk, so it tries again. It ends only if it was never accepted and the caller must fix the cause.
/// </summary>
/// <param name="source">Its sessions, clock and log.</param>
/// <param name="path">The recipe's path.</param>
internal sealed partial class Refusals(CoordDataSource source, string path)
{
    /// <summary>The time between two attempts.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = source.LoggerFactory?.CreateLogger<Refusals>() ?? (ILogger)NullLogger.Instance;
    private volatile bool _wasAccepted;
    private volatile bool _isLogged;

    /// <summary>Notes that a server has accepted the recipe.</summary>
    public void Accepted()
    {
        _wasAccepted = true;
        _isLogged = false;
    }

    /// <summary>Whether to try again after a refusal.</summary>
    public bool MayPass(CoordException refusal) => _wasAccepted || refusal.Code is not (
        CoordErrorCode.NoAuth or CoordErrorCode.AuthFailed or CoordErrorCode.SessionClosedRequireSaslAuth
        or CoordErrorCode.InvalidAcl or CoordErrorCode.BadArguments or CoordErrorCode.MarshallingError
        or CoordErrorCode.Unimplemented or CoordErrorCode.NoChildrenForEphemerals);

    /// <summary>
    /// Logs the first of several refusals in a row. The client itself logs problems with connections.
    /// </summary>
    public void Log(CoordException refusal)
    {
        if (!_isLogged && refusal is not (CoordTimeoutException or SessionLostException or OutcomeUnknownException))
        {
            _isLogged = true;
            LogRefused(path, refusal.Message);
        }
    }

    /// <summary>Logs it and waits before the next attempt.</summary>
    public async Task PauseAsync(CoordException refusal, CancellationToken cancellationToken)
    {
        Log(refusal);
        await Task.Delay(Pause, source.Options.TimeProvider, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [LoggerMessage(1, LogLevel.Warning, "The server refused a request for {Path}: {Reason}. The client keeps trying")]
    private partial void LogRefused(string path, string reason);
}
