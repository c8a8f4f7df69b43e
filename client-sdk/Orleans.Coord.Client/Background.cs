namespace Orleans.Coord.Client;

/// <summary>
/// Starts work that outlives its caller. Such work must not inherit the caller's async locals. Otherwise the first
/// request that uses a client would stay in memory, and its log scope and trace would appear in later messages.
/// </summary>
internal static class Background
{
    public static Task RunAsync(Func<Task> work)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(work);
        }
    }
}
