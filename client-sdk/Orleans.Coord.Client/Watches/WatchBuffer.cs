using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Orleans.Coord.Client;

/// <summary>
/// The events of one stream that its consumer has not taken yet. If there are too many, one resync replaces all of
/// them.
/// </summary>
internal sealed class WatchBuffer(string path, Chroot root, int capacity)
{
    private readonly Lock _gate = new();
    private readonly Queue<WatchEvent> _events = new();
    private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    private Exception? _error;
    private long _quietUntil;

    /// <summary>
    /// Whether the server has the watch. If so, a new connection sets it again; otherwise its own request does.
    /// </summary>
    public bool IsArmed { get; private set; }

    /// <summary>
    /// The end of the quiet time before the event that was taken last, as a zxid; 0 if it is not known. A consumer that
    /// reads the history after each event may continue from here.
    /// </summary>
    public long QuietUntil { get; private set; }

    /// <summary>Marks the watch as active, because the server has confirmed it.</summary>
    public void Arm()
    {
        lock (_gate)
        {
            IsArmed = true;
            _quietUntil = 0;
            ReplaceByResync();
        }

        _signal.Writer.TryWrite(true);
    }

    /// <summary>Adds an event from the server. All events up to <paramref name="toldUpTo"/> came before it.</summary>
    public void Offer(WatchEventKind kind, string serverPath, long zxid, long toldUpTo)
    {
        var what = new WatchEvent(kind, root.ToClient(serverPath), zxid);
        lock (_gate)
        {
            NoteQuiet(toldUpTo);
            if (_events.Count == capacity)
            {
                // The resync covers this event too, because the consumer reads the znodes after it.
                ReplaceByResync();
            }
            else
            {
                _events.Enqueue(what);
            }
        }

        _signal.Writer.TryWrite(true);
    }

    /// <summary>Says that events after a zxid may be missing.</summary>
    public void Resync(long toldUpTo)
    {
        lock (_gate)
        {
            NoteQuiet(toldUpTo);
            ReplaceByResync();
        }

        _signal.Writer.TryWrite(true);
    }

    /// <summary>Ends the stream with an error, because the server refuses the watch.</summary>
    public void Refuse(CoordErrorCode code) => Fail(CoordException.For(code, path));

    public void Fail(Exception error)
    {
        lock (_gate)
        {
            _error = error;
        }

        _signal.Writer.TryWrite(true);
    }

    /// <summary>Yields events as they come until the session ends. Then throws what ended it.</summary>
    public async IAsyncEnumerable<WatchEvent> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            await _signal.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
            while (TryTake(out WatchEvent what))
            {
                yield return what;
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }

    /// <summary>Takes the next event, if one waits.</summary>
    public bool TryTake(out WatchEvent what)
    {
        lock (_gate)
        {
            if (_events.TryDequeue(out what))
            {
                QuietUntil = _quietUntil;
                return true;
            }

            return _error is null ? false : throw _error;
        }
    }

    /// <summary>Takes all events that wait.</summary>
    public List<WatchEvent> TakeAll()
    {
        var events = new List<WatchEvent>();
        while (TryTake(out WatchEvent what))
        {
            events.Add(what);
        }

        return events;
    }

    // Only the first event that waits ends a quiet time.
    private void NoteQuiet(long until)
    {
        if (_events.Count == 0)
        {
            _quietUntil = until;
        }
    }

    // A consumer that reads again does not need the earlier events.
    private void ReplaceByResync()
    {
        _events.Clear();
        _events.Enqueue(new WatchEvent(WatchEventKind.Resync, path, -1));
    }
}
