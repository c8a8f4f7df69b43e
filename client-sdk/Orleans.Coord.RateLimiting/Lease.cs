namespace Orleans.Coord.RateLimiting;

/// <summary>A limiter's answer.</summary>
/// <param name="acquired">Whether the permits were granted.</param>
/// <param name="retryAfter">When to ask again; null if that is not known.</param>
/// <param name="release">Gives the permits back. It runs once, at the disposal.</param>
internal sealed class Lease(bool acquired, TimeSpan? retryAfter = null, Action? release = null) : RateLimitLease
{
    private Action? _release = release;

    public override bool IsAcquired => acquired;

    public override IEnumerable<string> MetadataNames => retryAfter is null ? [] : [MetadataName.RetryAfter.Name];

    public override bool TryGetMetadata(string metadataName, out object? metadata)
    {
        metadata = metadataName == MetadataName.RetryAfter.Name ? retryAfter : null;
        return metadata is not null;
    }

    protected override void Dispose(bool disposing)
    {
        Interlocked.Exchange(ref _release, null)?.Invoke();
        base.Dispose(disposing);
    }
}
