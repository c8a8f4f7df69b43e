namespace Orleans.Coord.Tree;

/// <summary>The names of a znode's children, and the hashes of their paths.</summary>
internal readonly struct ChildNames(ZnodeStore store, ulong parentHash)
{
    public ReadOnlySpan<byte> this[int slot] => store.NameOf(slot);

    public bool IsNamed(int slot, ReadOnlySpan<byte> name) => store.IsNamed(slot, name);

    /// <summary>Hash of the whole path: the name's hash, seeded with the parent's.</summary>
    public ulong HashOf(ReadOnlySpan<byte> name) => TreeHash.Bytes(name, parentHash);

    public ulong HashOf(int slot)
    {
        ReadOnlySpan<byte> name = store.NameOf(slot);
        return name.Length > byte.MaxValue && store.LargeBodyOf(slot) is { PathHash: not 0 } body
            ? body.PathHash
            : HashOf(name);
    }
}
