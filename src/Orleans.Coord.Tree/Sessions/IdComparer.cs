namespace Orleans.Coord.Tree;

/// <summary>
/// Compares the ids of sessions or of access control lists. Ids are consecutive, and a client can choose which ones it
/// keeps. So it could put them all into one bucket of a plain dictionary. This hash has a secret in each process.
/// Dictionaries list their items in an order that does not depend on hashes, so all members still do the same.
/// </summary>
public sealed class IdComparer : IEqualityComparer<long>
{
    // Each write needs several hashes, so only the secret comes from the slower comparer.
    private readonly ulong _secret = (ulong)BytesComparer.Instance.GetHashCode(1UL);

    private IdComparer()
    {
    }

    /// <summary>The only one.</summary>
    public static IdComparer Instance { get; } = new();

    /// <inheritdoc/>
    public bool Equals(long x, long y) => x == y;

    /// <inheritdoc/>
    public int GetHashCode(long obj) => (int)TreeHash.Pair(_secret, obj);
}
