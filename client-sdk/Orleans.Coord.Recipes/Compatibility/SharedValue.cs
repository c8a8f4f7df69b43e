using System.ComponentModel;

namespace Orleans.Coord.Recipes;

/// <summary>The former name of <see cref="CoordValue"/>.</summary>
[Obsolete("Use CoordValue."), EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SharedValue(CoordClient client, string path)
{
    private readonly CoordValue _value = new(client, path);

    public string Path => _value.Path;

    public Task<ZnodeData?> GetAsync(CancellationToken cancellation = default) =>
        _value.GetAsync(cancellation);

    public Task SetAsync(ReadOnlyMemory<byte> data, CancellationToken cancellation = default) =>
        _value.SetAsync(data, cancellation);

    public Task<bool> TrySetAsync(
        ReadOnlyMemory<byte> data, ZnodeData? expected, CancellationToken cancellation = default) =>
        _value.TrySetAsync(data, expected, cancellation);

    public Task<ReadOnlyMemory<byte>> UpdateAsync(
        Func<ReadOnlyMemory<byte>?, ReadOnlyMemory<byte>> change, CancellationToken cancellation = default) =>
        _value.UpdateAsync(change, cancellation);

    public IAsyncEnumerable<ZnodeData?> WatchAsync(CancellationToken cancellation = default) =>
        _value.WatchAsync(cancellation);
}
