namespace Orleans.Coord.Recipes;

/// <summary>
/// What one session knows of the front of a line. All of its waiters there share it. It uses zxids, not the server's
/// numbers, which start from 0 again if the path is deleted and created again.
/// </summary>
internal sealed class LineFront : PathState<LineFront>
{
    private long _zxid;

    /// <summary>No contender created before this zxid is left; 0 if nothing is known.</summary>
    public long Zxid => Volatile.Read(ref _zxid);

    /// <summary>A contender that excludes all others got the lock, so those created before it are gone.</summary>
    public void Advance(long czxid)
    {
        lock (Gate)
        {
            Volatile.Write(ref _zxid, Math.Max(_zxid, czxid));
        }
    }
}
