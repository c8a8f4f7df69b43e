using Orleans.Coord.Grains.Znodes;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.Grains;

/// <summary>
/// Ends a grain that has no place, even if its call is refused. It also refuses a client's call that has a large
/// request context. Orleans allows megabytes, and keeps them for as long as the call waits or its stream lives. Calls
/// of an application's own grains pass.
/// </summary>
internal sealed class CallGuard(LocalReplicas replicas, Serializer serializer) : IIncomingGrainCallFilter
{
    // What an entry takes besides its key and its value.
    private const int EntryBytes = 32;
    private const int QuietMs = 50;

    // The hashes of the grains that have lately served a call without a place.
    private readonly int[] _lately = new int[16_384];

    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.TargetContext.GrainInstance is not ICountedGrain { Place: var place })
        {
            return ServeAsync(context);
        }

        int client = ClientOf(context);
        CallerSessions.NoteClient(client);

        // After a failover, late calls for old streams wake their grains here. These must not take places.
        return place.Client is not null || (!ExtensionCalls.FollowsAnother(context) && place.TryTake(client))
            ? ServeAsync(context)
            : ServeWithoutPlaceAsync(context, place);
    }

    /// <summary>Who calls. A client chooses its own id, which may be long. So the silo keeps only a hash.</summary>
    public static int ClientOf(IIncomingGrainCallContext call) => HashCode.Combine(call.SourceId);

    /// <summary>Estimates the memory of the present call's request context, in bytes.</summary>
    /// <param name="serializer">Measures values of unusual types; null to skip them.</param>
    public static long SizeOfContext(Serializer? serializer)
    {
        long bytes = 0;
        foreach ((string key, object value) in RequestContext.Entries)
        {
            bytes += EntryBytes + (sizeof(char) * key.Length) + UnusedBytesOf(value) + value switch
            {
                string text => sizeof(char) * text.Length,
                byte[] data => data.Length,
                CallerCredential[] shown =>
                    shown.Sum(static one => (long)EntryBytes + (one?.Scheme?.Length ?? 0) + (one?.Secret?.Length ?? 0)),
                IReadOnlyCollection<int> numbers => (long)sizeof(int) * numbers.Count,
                IReadOnlyCollection<string?> texts => texts.Sum(SizeOf),
                IReadOnlyCollection<KeyValuePair<string, string>> pairs =>
                    pairs.Sum(static pair => SizeOf(pair.Key) + SizeOf(pair.Value)),
                _ => serializer?.SerializeToArray(value).Length ?? 0,
            };
        }

        return bytes;
    }

    private Task ServeAsync(IIncomingGrainCallContext context)
    {
        if (context.TargetContext.GrainInstance?.GetType().Assembly != typeof(CallGuard).Assembly
            || !ClientShares.IsRemote(context.SourceId ?? default))
        {
            return context.Invoke();
        }

        // A znode's key is its path, which has limits of its own.
        int keyBytes = context.TargetContext.GrainInstance is ZnodeGrain ? 0 : context.TargetId.Key.AsSpan().Length;
        long bytes = keyBytes + SizeOfContext(serializer);
        if (bytes <= CoordLimits.MaxCallContextBytes)
        {
            return ExtensionCalls.ServeAsync(context, bytes, replicas.Refusals);
        }

        if (keyBytes > CoordLimits.MaxCallContextBytes)
        {
            context.TargetContext.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "Its key is too long."));
        }

        replicas.Refusals.Add($"a call's request context is too large ({nameof(CoordLimits.MaxCallContextBytes)})");
        // Not thrown, because thousands of exceptions would take much time.
        context.Response = Response.FromException(ZnodeArguments.Refusal(
            null,
            $"the call's request context and the grain's key take more than {CoordLimits.MaxCallContextBytes} bytes. "
            + "Remove large entries from RequestContext before the call"));
        return Task.CompletedTask;
    }

    private async Task ServeWithoutPlaceAsync(IIncomingGrainCallContext context, GrainPlace place)
    {
        place.RecentCalls++;
        try
        {
            await ServeAsync(context);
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

    // Orleans makes room for as many items as a client announces, even if they never come.
    private static long UnusedBytesOf(object value) => value switch
    {
        List<int> list => (long)sizeof(int) * (list.Capacity - list.Count),
        List<string> list => (long)EntryBytes * (list.Capacity - list.Count),
        List<KeyValuePair<string, string>> list => (long)EntryBytes * (list.Capacity - list.Count),
        HashSet<string> set => (long)EntryBytes * (set.EnsureCapacity(0) - set.Count),
        Dictionary<string, string> map => (long)EntryBytes * (map.EnsureCapacity(0) - map.Count),
        _ => 0,
    };

    private static long SizeOf(string? text) => EntryBytes + (sizeof(char) * (text?.Length ?? 0L));
}
