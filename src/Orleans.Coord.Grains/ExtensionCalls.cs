using Orleans.Serialization.Invocation;

namespace Orleans.Coord.Grains;

/// <summary>
/// Limits the calls that Orleans serves for every grain: steps of streams, and cancellations. Both kinds wait for
/// seconds, and each cancellation looks at all running calls of its grain.
/// </summary>
internal sealed class ExtensionCalls
{
    // Orleans' names for the methods.
    private const string Start = "StartEnumeration<T>";
    private const string Cancel = "CancelRequestAsync";

    // The start, a step, and its cancellation. The start takes room for all three, so that no step is refused.
    private const int UsualCalls = 3;

    // What Orleans keeps for each further call, besides its context.
    private const int CallBytes = 4 << 10;

    private long _contextBytes;
    private int _running;
    private long _streams;

    /// <summary>What the grain keeps of its stream's arguments.</summary>
    public int ArgumentBytes { get; set; }

    /// <summary>Runs a call of a client in another process. Calls of the grain's own methods pass.</summary>
    public static Task ServeAsync(IIncomingGrainCallContext call, long contextBytes, GrainRefusals refusals)
    {
        bool isOfStream = IsOfStream(call);
        if (!isOfStream && call.MethodName != Cancel)
        {
            return call.Invoke();
        }

        // Each further client that waited for the same step would get a copy of its item.
        if (call.TargetContext.GrainInstance is IStreamingGrain grain
            && (grain.Place.Client is null || grain.Place.Client == CallGuard.ClientOf(call))
            && grain.Extensions.Admits(call))
        {
            if (grain.Extensions.TryKeep(contextBytes, grain.Place))
            {
                return grain.Extensions.RunAsync(call);
            }

            if (call.MethodName == Start && grain.Extensions._streams == 1)
            {
                // Otherwise each new attempt would keep further places for minutes.
                call.TargetContext.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "It has no room."));
            }

            refusals.Add("its streams keep too many large request contexts (MaxGrains)");
            call.Response = Response.FromException(new ReplicaRefusedException(
                "This silo has no room for the stream. End other streams, or make the RequestContext smaller."));
            return Task.CompletedTask;
        }

        // Only streams can be cancelled. A cancellation that waited in a replica's grain would block its messages.
        call.Response = isOfStream ? Refusal(refusals) : Response.Completed;
        return Task.CompletedTask;
    }

    /// <summary>Whether a call continues, ends or cancels an earlier one.</summary>
    public static bool FollowsAnother(IIncomingGrainCallContext call) =>
        IsOfStream(call) ? call.MethodName != Start : call.MethodName == Cancel;

    /// <summary>
    /// Takes places for what the streams keep. Orleans keeps the contexts of their starts and of each waiting call.
    /// </summary>
    public bool TryKeep(long contextBytes, GrainPlace place)
    {
        long largest = Math.Max(_contextBytes, contextBytes);
        long calls = Math.Max(UsualCalls, _streams + _running);
        bool fits = place.TryCover(ArgumentBytes + (calls * largest) + ((calls - UsualCalls) * CallBytes));
        _contextBytes = fits ? largest : _contextBytes;
        return fits;
    }

    private static bool IsOfStream(IIncomingGrainCallContext call) =>
        call.Request.GetInterfaceType() == typeof(IAsyncEnumerableGrainExtension);

    // Not thrown, because thousands of exceptions would take much time.
    private static Response Refusal(GrainRefusals refusals)
    {
        refusals.Add("it asks for a stream that is not its own, or makes too many such calls (MaxStreamCalls)");
        return Response.FromException(new ReplicaRefusedException(
            "This grain belongs to another client, or serves no further streams. Use a new key."));
    }

    // Orleans also keeps a stream whose start has failed.
    private bool Admits(IIncomingGrainCallContext call) => _running < CoordLimits.MaxStreamCalls
        && (call.MethodName != Start || ++_streams <= CoordLimits.MaxStreamCalls);

    private async Task RunAsync(IIncomingGrainCallContext call)
    {
        _running++;
        try
        {
            await call.Invoke();
        }
        finally
        {
            _running--;
        }
    }
}

/// <summary>A grain that serves streams. It must be reentrant, or a client could let endless calls line up.</summary>
internal interface IStreamingGrain : ICountedGrain
{
    /// <summary>Counts the calls for its streams.</summary>
    ExtensionCalls Extensions { get; }
}
