namespace Orleans.Coord.Gateway;

/// <summary>
/// Lists of all connections, sessions or watches, for operators. Only a few are built at a time, so nobody can fill the
/// memory by asking often.
/// </summary>
internal static class LongAnswers
{
    /// <summary>What a caller hears if <see cref="TryRunAsync"/> returns false.</summary>
    public const string Refusal = "Too many requests for lists of sessions or watches. Try again later";

    private const int AtOnce = 2;

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);
    private static readonly SemaphoreSlim _places = new(AtOnce);

    /// <summary>Composes an answer. Returns false if others kept it waiting for too long.</summary>
    public static async Task<bool> TryRunAsync(Func<Task> compose)
    {
        if (!await _places.WaitAsync(_patience))
        {
            return false;
        }

        try
        {
            await compose();
            return true;
        }
        finally
        {
            _places.Release();
        }
    }
}
