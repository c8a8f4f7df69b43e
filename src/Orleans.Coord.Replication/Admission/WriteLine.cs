namespace Orleans.Coord.Replication;

/// <summary>Sessions whose next write waits for room. Light writes pass heavier ones.</summary>
internal sealed class WriteLine
{
    private readonly FairQueue<ClientSession> _line = new();
    private readonly HashSet<ClientSession> _inLine = [];

    /// <summary>Whether a session has a place. Others wait until it calls <see cref="TryPass"/> again.</summary>
    public bool Has(ClientSession session) => _inLine.Count > 0 && _inLine.Contains(session);

    /// <summary>Finds the first session; null if none waits. One that is paused or dead loses its place.</summary>
    public ClientSession? FindNext()
    {
        if (_line.Sweep(ClientSession.IsDead))
        {
            _inLine.RemoveWhere(ClientSession.IsDead);
        }

        while (_line.Next is { State: SessionState.Dead } or { IsPaused: true })
        {
            _inLine.Remove(_line.Dequeue());
        }

        return _line.Next;
    }

    /// <summary>
    /// Lets a session's write go if it is next and there is room. Otherwise the session takes its place in the line, or
    /// keeps it.
    /// </summary>
    public bool TryPass(ClientSession session, int weight, bool hasRoom)
    {
        if (FindNext() is null && hasRoom)
        {
            return true;
        }

        if (_inLine.Add(session))
        {
            _line.Enqueue(session, weight, maySkip: session.NextWrite.CameAlone || session.NextWrite.BurstLeft > 0);
        }

        bool passes = hasRoom && _line.Next == session;
        if (passes)
        {
            _inLine.Remove(_line.Dequeue());
        }

        return passes;
    }
}
