namespace Orleans.Coord.Grains;

/// <summary>
/// A stream that fetches each item only when Orleans takes it. Orleans advances a stream before its client asks, and
/// keeps it for up to a minute after the client has stopped. An ordinary iterator would keep its item for that long.
/// </summary>
/// <param name="fetchers">Yields a function for each item. Orleans calls it before it advances the stream.</param>
internal sealed class LazyStream<T>(IAsyncEnumerable<Func<T>> fetchers) : IAsyncEnumerable<T>
{
    public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        new Enumerator(fetchers.GetAsyncEnumerator(cancellationToken));

    private sealed class Enumerator(IAsyncEnumerator<Func<T>> inner) : IAsyncEnumerator<T>
    {
        public T Current => inner.Current();

        public ValueTask<bool> MoveNextAsync() => inner.MoveNextAsync();

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
