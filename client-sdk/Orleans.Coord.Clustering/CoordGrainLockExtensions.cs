using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Orleans;

/// <summary>
/// Lets any grain take a lock that ends with its activation at the latest. It uses the application's
/// <c>CoordDataSource</c>. You may dispose the handle earlier.
/// </summary>
public static class CoordGrainLockExtensions
{
    /// <summary>Waits for a lock. It is released when the grain has been deactivated.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="path">The lock's path, as for a <see cref="CoordLock"/>.</param>
    /// <param name="cancellationToken">Cancels the call, and leaves the line.</param>
    public static async Task<CoordHandle> AcquireLockAsync(
        this IGrainBase grain, string path, CancellationToken cancellationToken = default) =>
        (await grain.TryAcquireLockAsync(path, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Like <see cref="AcquireLockAsync"/>, but returns null if somebody else keeps the lock.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="path">The lock's path, as for a <see cref="CoordLock"/>.</param>
    /// <param name="timeout">How long to wait for others; zero for one attempt.</param>
    /// <param name="cancellationToken">Cancels the call, and leaves the line.</param>
    public static Task<CoordHandle?> TryAcquireLockAsync(
        this IGrainBase grain, string path, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(grain);
        IGrainContext context = grain.GrainContext;
        CoordLock mutex = context.ActivationServices.GetApplicationSource(nameof(AcquireLockAsync))
            .CreateLock(path, new() { Identifier = context.GrainId.ToString() });
        return ActivationLocks.Of(context).TryAcquireAsync(mutex, timeout, cancellationToken);
    }
}
