using System.Data.Common;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Orleans.Coord.Postgres;

/// <summary>
/// A silo that starts while its database is away or slow waits for it, as a running one does. After a power cut the two
/// come back in any order.
/// </summary>
internal static partial class DatabaseWait
{
    // Npgsql has no name for this code.
    private const string IdleInTransaction = "25P03";

    // PgBouncer gives all its errors one code, a wrong password too. With these words it says that its server is away.
    private static readonly string[] _poolerWaits =
    [
        "server login has been failing", "cannot connect to server", "server conn crashed", "_timeout",
        "no more connections allowed", "server DNS lookup failed", "connect failed", "does not allow connections",
        "is disabled",
    ];

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    /// <summary>Repeats work that needs the database until the database answers.</summary>
    /// <param name="work">Can be repeated after it failed.</param>
    /// <param name="logger">Receives what the silo waits for.</param>
    /// <param name="cancelled">Ends the waiting.</param>
    /// <exception cref="StartupException">It failed for another reason.</exception>
    /// <exception cref="OperationCanceledException">The silo is stopped.</exception>
    public static async Task UntilItAnswersAsync(Func<Task> work, ILogger logger, CancellationToken cancelled)
    {
        for (int tries = 0; ; tries++)
        {
            try
            {
                await work();
                return;
            }
            catch (StartupException e) when (Causes(e).FirstOrDefault(IsAway) is { } cause)
            {
                if (tries % 10 == 0)
                {
                    Waits(logger, (cause.InnerException ?? cause).Message);
                }
            }

            await Task.Delay(_pause, cancelled);
        }
    }

    // Waiting does not cure a wrong password or a missing table. It helps if the server is unavailable or busy, or if
    // it is a standby during a failover. If all of several hosts are standbys, only the driver's message says so.
    // A start that was too slow for its turn takes another.
    private static bool IsAway(Exception cause) => cause is DbException { IsTransient: true } or TimeoutException
        or DbException { SqlState: PostgresErrorCodes.ReadOnlySqlTransaction or IdleInTransaction }
        || (cause is PostgresException { SqlState: PostgresErrorCodes.ProtocolViolation } pooler
            && _poolerWaits.Any(words => pooler.MessageText.Contains(words, StringComparison.Ordinal)))
        || (cause is NpgsqlException && cause.Message.StartsWith("No suitable host", StringComparison.Ordinal));

    private static IEnumerable<Exception> Causes(Exception? exception)
    {
        for (; exception is not null; exception = exception.InnerException)
        {
            yield return exception;
        }
    }

    [LoggerMessage(
        379, LogLevel.Warning,
        "The database is not available: {Reason}. The start waits for it. Check the database, the network to it, and "
        + "the address in the connection string")]
    private static partial void Waits(ILogger logger, string reason);
}
