namespace Orleans.Coord.Tree;

/// <summary>
/// A path's number in <see cref="WatchIndex"/>. Sessions use it as their key, so they never hash the path.
/// </summary>
internal readonly record struct WatchedPath(int Number)
{
    /// <summary>Mixes in a secret, because a client can choose its numbers by the order of its watches.</summary>
    public override int GetHashCode() => BytesComparer.Instance.GetHashCode(Number);
}
