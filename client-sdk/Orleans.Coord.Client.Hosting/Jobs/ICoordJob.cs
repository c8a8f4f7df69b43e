namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Work that runs on a schedule or on request, in one of all the processes that have added it with
/// <c>AddCoordJob</c>. Each run gets an instance from a service scope of its own.
/// </summary>
public interface ICoordJob
{
    /// <summary>Does the work of one occurrence. An exception is logged, and the run is tried again.</summary>
    /// <param name="run">Which occurrence this is, and the run's fencing token.</param>
    /// <param name="cancellationToken">Cancelled when this process loses the job, before another can have it. Also
    /// when the run's time is over, when its key is removed, and <see cref="CoordJobOptions.StopGrace"/> after the host
    /// has begun to stop or has gone on standby. A run that ends after that has not succeeded, even if it returns,
    /// unless it has called <see cref="CoordJobRun.CompleteAsync"/>.</param>
    Task RunAsync(CoordJobRun run, CancellationToken cancellationToken);
}
