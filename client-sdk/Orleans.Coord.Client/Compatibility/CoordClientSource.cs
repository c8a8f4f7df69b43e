using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Client;

/// <summary>The former name of <see cref="CoordDataSource"/>. It converts to one wherever one is needed.</summary>
[Obsolete("Use CoordDataSource."), EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CoordClientSource : IAsyncDisposable, IDisposable
{
    private readonly CoordDataSource _source;

    public CoordClientSource(CoordClientOptions options) => _source = new CoordDataSource(options);

    private CoordClientSource(CoordDataSource source) => _source = source;

    public SessionState State => _source.State;

    public CoordClient Current => _source.Current;

    [return: NotNullIfNotNull(nameof(source))]
    public static implicit operator CoordDataSource?(CoordClientSource? source) => source?._source;

    /// <summary>Wraps a data source. Both then have the same sessions.</summary>
    public static CoordClientSource From(CoordDataSource source) => new(source);

    /// <summary>The current client once it is connected. Unlike a data source, it waits without a limit.</summary>
    public async ValueTask<CoordClient> GetAsync(CancellationToken cancellation = default)
    {
        IAsyncEnumerator<CoordClient> clients = _source.WatchAsync(cancellation).GetAsyncEnumerator(cancellation);
        await using (clients.ConfigureAwait(false))
        {
            await clients.MoveNextAsync().ConfigureAwait(false);
            return clients.Current;
        }
    }

    public IAsyncEnumerable<CoordClient> WatchAsync(CancellationToken cancellation = default) =>
        _source.WatchAsync(cancellation);

    public ValueTask DisposeAsync() => _source.DisposeAsync();

    public void Dispose() => _source.Dispose();
}
