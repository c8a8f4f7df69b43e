namespace Orleans.Coord.Tree;

/// <summary>A znode's data. Null and empty are different to ZooKeeper's clients.</summary>
internal readonly ref struct ZnodeData(ReadOnlySpan<byte> bytes, bool isNull)
{
    /// <summary>Data that a znode has had before, and gets back without a copy.</summary>
    public ZnodeData(LargeBody body)
        : this(body.Data.Span, isNull: false) => Body = body;

    /// <summary>That znode's earlier body; otherwise null.</summary>
    public LargeBody? Body { get; }

    /// <summary>The bytes; none if it is null.</summary>
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    public bool IsNull { get; } = isNull;

    public int Length => Bytes.Length;

    public byte[]? ToArray() => IsNull ? null : Bytes.ToArray();

    public static implicit operator ZnodeData(byte[]? bytes) => new(bytes, bytes is null);
}
