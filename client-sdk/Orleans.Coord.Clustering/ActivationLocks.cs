using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Clustering;

/// <summary>The locks of one activation. When it has ended, they are released, and its waiters leave.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token outlives the activation")]
internal sealed class ActivationLocks
{
    private readonly CancellationTokenSource _ended = new();
    private readonly List<CoordHandle> _handles = [];

    private ActivationLocks(IGrainContext context) => _ = ReleaseAsync(context.Deactivated);

    /// <summary>Call it on the grain's scheduler.</summary>
    public static ActivationLocks Of(IGrainContext context)
    {
        if (context.GetComponent<ActivationLocks>() is not { } locks)
        {
            context.SetComponent(locks = new(context));
        }

        return locks;
    }

    public async Task<CoordHandle?> TryAcquireAsync(
        CoordLock mutex, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _ended.Token);
        if (await mutex.TryAcquireAsync(timeout, either.Token).ConfigureAwait(false) is not { } handle)
        {
            return null;
        }

        lock (_handles)
        {
            if (!_ended.IsCancellationRequested)
            {
                // A grain that takes and releases locks all the time must not collect their handles.
                _handles.RemoveAll(static old => !old.IsHeld && !old.HandleLostToken.IsCancellationRequested);
                _handles.Add(handle);
                return handle;
            }
        }

        await handle.DisposeAsync().ConfigureAwait(false);
        throw new OperationCanceledException("The grain was deactivated", _ended.Token);
    }

    private async Task ReleaseAsync(Task deactivated)
    {
        await deactivated.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _ended.CancelAsync().ConfigureAwait(false);
        CoordHandle[] handles;
        lock (_handles)
        {
            handles = [.. _handles];
        }

        // A release that fails goes on in the background.
        await Task.WhenAll(handles.Select(static handle => handle.DisposeAsync().AsTask()))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
