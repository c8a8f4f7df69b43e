namespace Orleans.Coord.Tree;

/// <summary>
/// The sessions that watch one path. They use this object as their key, so they never hash the path.
/// </summary>
internal sealed class WatchedPath(byte[] path) : List<Watcher>(1)
{
    public byte[] Path { get; } = path;
}
