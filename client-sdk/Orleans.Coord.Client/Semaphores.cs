namespace Orleans.Coord.Client;

/// <summary>Holds a place of a semaphore for a <c>using</c> block.</summary>
internal static class Semaphores
{
    public static async ValueTask<Place> EnterAsync(this SemaphoreSlim places, CancellationToken cancellationToken)
    {
        await places.WaitAsync(cancellationToken).ConfigureAwait(false);
        return new(places);
    }

    internal readonly struct Place(SemaphoreSlim places) : IDisposable
    {
        public void Dispose() => places.Release();
    }
}
