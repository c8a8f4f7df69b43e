using Orleans.Coord.Grains.Grid;

namespace Orleans.Coord.Grains;

/// <summary>Ends a grain that has no place once its calls are over. An application's own grains pass.</summary>
internal sealed class CallGuard : IIncomingGrainCallFilter
{
    private const int QuietMs = 50;

    // The hashes of the grains that have lately served a call without a place.
    private readonly int[] _lately = new int[16_384];

    // After a failover, late steps of old streams wake their grains here. These must not take places.
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.TargetContext.GrainInstance is not ICountedGrain { Place: var place } || place.Client is not null
        || (!IsStepOfStream(context) && place.TryTake(HashCode.Combine(context.SourceId), GridKeys.IsFromSilo(context)))
            ? context.Invoke()
            : ServeWithoutPlaceAsync(context, place);

    private static bool IsStepOfStream(IIncomingGrainCallContext call) =>
        call.Request.GetInterfaceType().IsAssignableTo(typeof(IGrainExtension)) && !call.MethodName.StartsWith(
            nameof(IAsyncEnumerableGrainExtension.StartEnumeration), StringComparison.Ordinal);

    private async Task ServeWithoutPlaceAsync(IIncomingGrainCallContext context, GrainPlace place)
    {
        place.RecentCalls++;
        try
        {
            await context.Invoke();
        }
        finally
        {
            _ = EndWhenQuietAsync(context.TargetContext, place);
        }
    }

    // Orleans passes a call on to a new activation only twice. If each ended at once, overlapping calls would fail.
    private async Task EndWhenQuietAsync(IGrainContext grain, GrainPlace place)
    {
        // Most grains get only one call, and keeping them all is slow. So only those that come back stay.
        int hash = grain.GrainId.GetHashCode();
        bool isKnown = Interlocked.Exchange(ref _lately[(uint)hash % _lately.Length], hash) == hash;
        await Task.Delay(isKnown ? QuietMs : 0);
        if (--place.RecentCalls == 0 && place.Client is null)
        {
            grain.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "It has no place."));
        }
    }
}
