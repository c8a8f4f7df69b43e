namespace Orleans.Coord.Recipes;

/// <summary>
/// What one session knows of the front of a line. All of its waiters there share it, and so does its holder. It uses
/// zxids, not the server's numbers, which start from 0 again if the path is deleted and created again.
/// </summary>
internal sealed class LineFront : PathState<LineFront>
{
    private long _zxid;
    private HeldZnode? _holder;
    private long _handedOver;
    private long _released;

    // The waiters, by the czxid of the contender that is just before each.
    private Dictionary<long, TaskCompletionSource>? _next;

    /// <summary>All contenders created before this zxid have left or released; 0 if nothing is known.</summary>
    public long Zxid => Volatile.Read(ref _zxid);

    /// <summary>The czxid of the holder that this session has released last; 0 for none.</summary>
    public long Released => Volatile.Read(ref _released);

    /// <summary>The session's holder, if it excludes all others.</summary>
    public HeldZnode? Holder
    {
        get => Volatile.Read(ref _holder);
        set => Volatile.Write(ref _holder, value);
    }

    /// <summary>A contender that excludes all others got the lock, so those created before it are gone.</summary>
    public void Advance(long czxid)
    {
        lock (Gate)
        {
            Volatile.Write(ref _zxid, Math.Max(_zxid, czxid));
        }
    }

    /// <summary>Completes when the contender with this czxid hands the lock over. Ends with StopWaiting.</summary>
    public Task WaitForHandOver(long czxid)
    {
        lock (Gate)
        {
            return czxid == _handedOver
                ? Task.CompletedTask
                : ((_next ??= [])[czxid] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    public void StopWaiting(long czxid)
    {
        lock (Gate)
        {
            _next?.Remove(czxid);
        }
    }

    /// <summary>A holder that still has the lock is about to delete its znode.</summary>
    public void NoteRelease(HeldZnode holder) => Volatile.Write(ref _released, holder.FencingToken);

    /// <summary>A holder has released the lock, or has lost it. It no longer uses this object.</summary>
    /// <param name="holder">The holder.</param>
    /// <param name="handsOver">Whether the waiter just behind it may go on before the delete is answered.</param>
    public void Leave(HeldZnode holder, bool handsOver)
    {
        Interlocked.CompareExchange(ref _holder, null, holder);
        if (handsOver)
        {
            lock (Gate)
            {
                _handedOver = holder.FencingToken;
                _next?.GetValueOrDefault(_handedOver)?.TrySetResult();
            }
        }

        Dispose();
    }
}
