namespace Orleans.Coord.Recipes;

/// <summary>
/// A token that is cancelled with the session or with other tokens. If the session is lost, it is cancelled at once. A
/// linked source would wait for the other callbacks of the token that it follows, and one of them may block.
/// </summary>
internal sealed class LostLink : IDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly CancellationTokenRegistration[] _registrations;

    public LostLink(ICoordClient client, params CancellationToken[] others)
    {
        CancellationTokenSource source = client.LinkSessionLost();
        _source = source;
        Token = source.Token;
        _registrations = Array.ConvertAll(
            others,
            other => other.UnsafeRegister(static linked => ((CancellationTokenSource)linked!).Cancel(), source));
    }

    /// <summary>Cancelled with the session or with any of the others.</summary>
    public CancellationToken Token { get; }

    /// <summary>Removes the link. Waits for a cancellation that is under way.</summary>
    public void Dispose()
    {
        foreach (CancellationTokenRegistration registration in _registrations)
        {
            registration.Dispose();
        }

        _source.Dispose();
    }
}
