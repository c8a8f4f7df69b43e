namespace Orleans.Coord.Client;

/// <summary>
/// The namespace that a client, or all sessions of a data source, reached first. After that one is deleted, its name
/// or port may mean another namespace, whose znodes and locks are somebody else's.
/// </summary>
internal sealed class NamespacePin
{
    private long _id;

    /// <summary>The namespace's id; 0 until a server has named it.</summary>
    public long Id => Volatile.Read(ref _id);

    /// <summary>Whether this is the pinned namespace. The first one becomes that.</summary>
    public bool Accepts(long id) =>
        Interlocked.CompareExchange(ref _id, id, 0) is var known && (known == 0 || known == id);
}

/// <summary>A client has reached another namespace than before, and has closed without sending it a request.</summary>
internal sealed class OtherNamespaceException(string message)
    : CoordException(CoordErrorCode.AuthFailed, null, message);
