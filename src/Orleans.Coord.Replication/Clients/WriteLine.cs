namespace Orleans.Coord.Replication;

/// <summary>Sessions whose next write waits for room. Light writes pass heavier ones.</summary>
internal sealed class WriteLine
{
    private readonly FairQueue _line = new();
    private readonly HashSet<ClientSession> _inLine = [];

    /// <summary>
    /// Lets a session's write go if it is next and there is room. Otherwise the session takes its place in the line, or
    /// keeps it. A session that is paused or dead loses its place.
    /// </summary>
    public bool TryPass(ClientSession session, int weight, bool hasRoom)
    {
        while (_line.Next is { State: SessionState.Dead } or { IsPaused: true })
        {
            _inLine.Remove(_line.Dequeue());
        }

        if (_line.Count == 0 && hasRoom)
        {
            return true;
        }

        if (_inLine.Add(session))
        {
            _line.Enqueue(session, weight);
        }

        bool passes = hasRoom && _line.Next == session;
        if (passes)
        {
            _inLine.Remove(_line.Dequeue());
        }

        return passes;
    }
}
