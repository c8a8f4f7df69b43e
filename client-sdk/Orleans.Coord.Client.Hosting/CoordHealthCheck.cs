using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Healthy if a linearizable read is answered in time. Then the session is alive, and the servers have a majority.
/// Otherwise it reports the registration's failure status, by default unhealthy. Add it with
/// <c>services.AddHealthChecks().AddCoord()</c>.
/// </summary>
/// <param name="source">Provides the session.</param>
/// <param name="timeout">How long the check may take; null for 2 s.</param>
public sealed class CoordHealthCheck(CoordDataSource source, TimeSpan? timeout = null) : IHealthCheck
{
    private readonly TimeSpan _timeout = timeout ?? TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(context);
        using var time = new CancellationTokenSource(_timeout, source.Options.TimeProvider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, time.Token);
        while (true)
        {
            try
            {
                CoordClient client = source.Current;
                await client.ExistsAsync("/", ReadMode.Linearizable, limit.Token).ConfigureAwait(false);
                return HealthCheckResult.Healthy($"Session 0x{client.SessionId:x}, zxid 0x{client.LastZxid:x}");
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
            {
                // A refusal proves as much as a stat: a server with a quorum has answered this session.
                return HealthCheckResult.Healthy("The server answers, though the root is not readable");
            }
            catch (SessionLostException) when (!limit.IsCancellationRequested)
            {
                // The time that is left may be enough for the next session.
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return Failed(context, DescribeProblem(), null);
            }
            catch (Exception e) when (e is CoordException or ObjectDisposedException)
            {
                return Failed(context, e.Message, e);
            }
        }
    }

    private static HealthCheckResult Failed(HealthCheckContext context, string why, Exception? error) =>
        new(context.Registration.FailureStatus, why, error);

    private string DescribeProblem() => source.State == SessionState.Connected
        ? $"The server did not answer a read within {_timeout.TotalSeconds:0.###} s; it may have lost its majority"
        : $"No server could be reached within {_timeout.TotalSeconds:0.###} s";
}
