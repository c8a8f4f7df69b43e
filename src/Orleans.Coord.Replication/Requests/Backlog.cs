namespace Orleans.Coord.Replication;

/// <summary>Frames of one client that are not read yet, or only in part.</summary>
internal sealed class Backlog
{
    // Null while it is empty, so that a session keeps no memory for a burst that is over.
    private Queue<ClientFrames>? _waiting;
    private (ClientFrames? Frames, int Offset) _interrupted;

    /// <summary>Whether no frames wait to be read.</summary>
    public bool IsEmpty => _interrupted.Frames is null && _waiting is null;

    /// <summary>Keeps frames for later, after all that wait already.</summary>
    public void Add(ClientFrames frames) => (_waiting ??= []).Enqueue(frames);

    /// <summary>
    /// Keeps the frames that were being served, from an offset on. They come first when it continues.
    /// </summary>
    public void Interrupt(ClientFrames frames, int offset)
    {
        Invariant.Check(_interrupted.Frames is null);
        _interrupted = (frames, offset);
    }

    /// <summary>Takes the oldest waiting frames, and the offset at which to continue.</summary>
    public (ClientFrames Frames, int Offset) Take()
    {
        if (_interrupted is ({ } frames, int offset))
        {
            _interrupted = default;
            return (frames, offset);
        }

        ClientFrames oldest = _waiting!.Dequeue();
        _waiting = _waiting.Count > 0 ? _waiting : null;
        return (oldest, 0);
    }
}
