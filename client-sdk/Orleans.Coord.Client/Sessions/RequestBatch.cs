namespace Orleans.Coord.Client;

/// <summary>
/// Until it is disposed, this thread's requests are only queued. They then go out in one write. If the connection is
/// idle, this thread makes the write, which saves waking another one. Nothing inside may wait for an answer.
/// </summary>
internal readonly ref struct RequestBatch
{
    [ThreadStatic]
    private static Session? _open;

    private readonly Session? _session;

    /// <param name="client">If it is a test's replacement, the batch has no effect.</param>
    public RequestBatch(ICoordClient client) => _open = _session = (client as CoordClient)?.Session;

    /// <summary>Whether this thread has a batch of that session.</summary>
    public static bool IsOpen(Session session) => _open == session;

    public void Dispose()
    {
        _open = null;
        _session?.Flush();
    }
}
