namespace Orleans.Coord.Tree;

/// <summary>One client's session, as all replicas know it. The tree keeps its ephemerals.</summary>
public sealed class Session
{
    private const ulong HashSeed = 0x5EED_0000_0000_0003;

    private readonly ulong _identityHash;

    internal Session(long id, byte[] passwordHash)
    {
        Invariant.Check(id != 0);
        Id = id;
        PasswordHash = passwordHash;
        _identityHash = TreeHash.Pair(TreeHash.Bytes(passwordHash, HashSeed), id);
    }

    /// <summary>The id, never 0.</summary>
    public long Id { get; }

    /// <summary>The session expires after this time without a sign of life from its client, in milliseconds.</summary>
    public int TimeoutMs { get; internal set; }

    /// <summary>
    /// Each attachment raises it, and only the newest connection's requests are executed. Negative once the session has
    /// ended and has ephemerals left; see <see cref="IsEnding"/>.
    /// </summary>
    public int Generation { get; internal set; }

    /// <summary>
    /// Whether the session has ended, but still has ephemerals. There were too many for one entry. The session goes
    /// with the last of them.
    /// </summary>
    public bool IsEnding => Generation < 0;

    /// <summary>Position of the last request executed in this generation.</summary>
    public long LastPosition { get; internal set; }

    /// <summary>
    /// Where its client is, if it has connected to this replica. Each replica notes it for itself.
    /// </summary>
    public object? Origin { get; set; }

    internal byte[] PasswordHash { get; }

    internal uint SnapshotMark { get; set; }

    /// <summary>The answers to numbered writes; null while the session has sent none.</summary>
    internal KeptResults? Results { get; set; }

    /// <summary>What is left to delete once the session has ended. Each replica finds out for itself.</summary>
    internal OwnedByAge? Owned { get; set; }

    internal ulong Hash => Results is null ? OwnHash : TreeHash.Pair(OwnHash, Results.Digest);

    /// <summary>Whether this is the session's password.</summary>
    public bool HasPassword(ReadOnlySpan<byte> password) =>
        SessionTable.HashPassword(password).AsSpan().SequenceEqual(PasswordHash);

    private ulong OwnHash =>
        TreeHash.Step(_identityHash, ((ulong)(uint)TimeoutMs << 32) | (uint)Generation, (ulong)LastPosition);
}
