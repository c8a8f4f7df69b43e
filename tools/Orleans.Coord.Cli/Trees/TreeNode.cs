namespace Orleans.Coord.Cli;

/// <summary>A znode that was read as part of a tree.</summary>
/// <param name="Path">Its path.</param>
/// <param name="Stat">Its metadata.</param>
/// <param name="Data">Its data; empty if not asked for.</param>
/// <param name="IsDenied">Whether the caller may not read it. It then has neither data nor children here.</param>
internal sealed record TreeNode(string Path, Stat Stat, ReadOnlyMemory<byte> Data, bool IsDenied = false)
{
    /// <summary>Whether the server has refused its metadata too, so that <see cref="Stat"/> means nothing.</summary>
    public bool IsHidden => IsDenied && Stat == default;

    /// <summary>Its access control list; null if not asked for.</summary>
    public IReadOnlyList<Acl>? Acl { get; init; }
}
