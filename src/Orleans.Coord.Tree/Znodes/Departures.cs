namespace Orleans.Coord.Tree;

/// <summary>The <see cref="DepartedChildren"/> of all folders.</summary>
internal sealed class Departures
{
    private readonly HashSet<DepartedChildren> _folders = [];

    /// <summary>The memory that they keep, roughly.</summary>
    public long Bytes { get; private set; }

    /// <summary>The time of the last <see cref="Shed"/>.</summary>
    public long NowMs { get; private set; }

    /// <summary>A folder's bytes have changed by this much.</summary>
    public void Note(DepartedChildren folder, long more)
    {
        Bytes += more;
        if (folder.Bytes == 0)
        {
            _folders.Remove(folder);
        }
        else if (folder.Bytes == more)
        {
            _folders.Add(folder);
        }
    }

    /// <summary>See <see cref="CoordStateMachine.ShedDeparted"/>.</summary>
    public long? Shed(long mostBytes, long nowMs)
    {
        // Size alone is not enough: hundreds of small lists that never end would push out every larger one.
        const int LeastMs = 100;
        NowMs = nowMs;
        return Bytes <= mostBytes ? null
            : _folders.MaxBy(static folder => folder.Bytes * ((Int128)LeastMs + folder.AgeMs))?.Shed()?.SessionId;
    }
}
