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

    /// <summary>
    /// The data source, if it is one of <see cref="CoordNamespaces"/>. Its sessions do not wait for a namespace to be
    /// created. They also keep it alive through this, so that the service can still dispose it.
    /// </summary>
    public CoordDataSource? Source { get; set; }

    /// <summary>Whether a session has learned that the namespace was deleted.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>Whether this is the pinned namespace. The first one becomes that.</summary>
    public bool Accepts(long id) =>
        Interlocked.CompareExchange(ref _id, id, 0) is var known && (known == 0 || known == id);
}

/// <summary>There is no namespace of the name that a client of <see cref="CoordNamespaces"/> has.</summary>
internal sealed class NoNamespaceException(string message)
    : CoordException(CoordErrorCode.BadArguments, null, message);

/// <summary>A client's namespace was deleted. It has closed without sending a request to another one.</summary>
internal sealed class OtherNamespaceException(string message)
    : CoordException(CoordErrorCode.AuthFailed, null, message);
