namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Work that never ends, and runs in one of all the processes that have added it with <c>AddCoordSingleton</c>. Each
/// run gets an instance from a service scope of its own.
/// </summary>
public interface ICoordSingleton
{
    /// <summary>
    /// Works until its token is cancelled. If it returns or throws earlier, it runs again after 0.1 to 10 s, with the
    /// stored state and a higher fencing token. An exception is logged, and shows in the singleton's status.
    /// </summary>
    /// <param name="run">Its key, its fencing token and its state.</param>
    /// <param name="cancellationToken">Cancelled when this process loses the lock, before another can have it. Also
    /// when the singleton moves, is paused or removed, and when the host stops or goes on standby. Return at once then.
    /// </param>
    Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken);
}
