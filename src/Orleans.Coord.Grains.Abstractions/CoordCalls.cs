using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;

namespace Orleans.Coord.Grains;

/// <summary>Tells the grain calls of Orleans.Coord from those of the application.</summary>
public static class CoordCalls
{
    // A trace that is not sampled. Samplers that follow their parent, as OpenTelemetry's default does, drop its spans.
    private const string Unsampled = "00-636f6f7264636f6f7264636f6f726400-636f6f7264000000-00";

    private static readonly ConcurrentDictionary<Type, bool> _isOurs = new();
    private static Activity? _unsampled;

    /// <summary>Whether this asynchronous flow has called <see cref="LeaveTrace"/>.</summary>
    internal static bool HasLeftTrace => _unsampled is not null && Activity.Current == _unsampled;

    /// <summary>
    /// Whether a call is one of Orleans.Coord. A call filter that demands something of each call, such as a tenant,
    /// must let these pass. They include the steps of our streams, which have an interface of Orleans.
    /// </summary>
    /// <param name="context">An incoming or an outgoing call.</param>
    public static bool IsCoordCall(this IGrainCallContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return context.TargetId.Type.AsSpan().StartsWith("coord."u8)
            || _isOurs.GetOrAdd(context.Request.GetInterfaceType(), HasOurAlias);
    }

    /// <summary>Keeps the further calls of this asynchronous flow out of the application's traces.</summary>
    internal static void LeaveTrace()
    {
        Activity.Current = _unsampled ??= new Activity("coord").SetParentId(Unsampled).Start();

        // Orleans passes the parent on only if it has made a span of its own.
        RequestContext.Set("traceparent", Unsampled);
    }

    // A singleton has the application's grain type, and we wake it through an interface of ours.
    private static bool HasOurAlias(Type face) => face.GetCustomAttributes<AliasAttribute>().Any(static one =>
        one.Alias.StartsWith("coord.", StringComparison.Ordinal)
        || one.Alias.StartsWith("Orleans.Coord.", StringComparison.Ordinal));
}
