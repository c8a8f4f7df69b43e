namespace Orleans.Coord.Testing;

/// <summary>Waits for what must become true, far longer than it takes on the busiest machine.</summary>
public static class Eventually
{
    public static readonly TimeSpan Patience =
        TimeSpan.Parse(Environment.GetEnvironmentVariable("COORD_PATIENCE") ?? "00:03:00", formatProvider: null);

    public static Task TrueAsync(Func<bool> condition, string what) =>
        TrueAsync(() => Task.FromResult(condition()), what);

    public static async Task TrueAsync(Func<Task<bool>> condition, string what)
    {
        long deadline = Environment.TickCount64 + (long)Patience.TotalMilliseconds;
        while (!await condition())
        {
            Assert.True(Environment.TickCount64 < deadline, $"Never came true: {what}");
            await Task.Delay(5);
        }
    }

    public static Task<T> Soon<T>(this Task<T> task) => task.WaitAsync(Patience);

    public static Task Soon(this Task task) => task.WaitAsync(Patience);

    /// <summary>The next element of a stream, which must have one.</summary>
    public static async Task<T> NextAsync<T>(this IAsyncEnumerator<T> stream)
    {
        Assert.True(await stream.MoveNextAsync().AsTask().Soon());
        return stream.Current;
    }
}
