namespace Orleans.Coord.Tree;

/// <summary>
/// Name and data of a znode that do not fit into its cell. They never change: a write replaces the whole body.
/// </summary>
internal sealed class LargeBody(byte[] name, ReadOnlyMemory<byte> data)
{
    public ReadOnlySpan<byte> Name => name;

    public ReadOnlyMemory<byte> Data => data;

    /// <summary>The data's hash, once the tree has needed it: it takes milliseconds for many megabytes.</summary>
    public ulong? DataHash { get; set; }

    /// <summary>The path's hash; 0 if it is not known. So a table moves long names without reading them.</summary>
    public ulong PathHash { get; set; }
}
