using System.ComponentModel;

namespace Orleans.Coord.Grains;

/// <summary>Keeps calls compiling that name their token <c>cancellation</c>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SessionGrainForwards
{
    [Obsolete("Name the argument cancellationToken."), EditorBrowsable(EditorBrowsableState.Never)]
    public static IAsyncEnumerable<SessionOutput> ReceiveAsync(
        this ISessionGrain session, long after, CancellationToken cancellation) =>
        session.ReceiveAsync(after, cancellation);
}
