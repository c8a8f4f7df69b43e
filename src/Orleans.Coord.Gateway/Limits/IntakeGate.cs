using System.Threading.Tasks.Sources;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Back-pressure for one connection. Its read loop waits here while too many of its requests are unexecuted or too many
/// of its replies unsent, and TCP makes the client wait. It continues at half of the limit, not at every step.
/// </summary>
internal sealed class IntakeGate(int maxBytes, int maxFrames, SharedIntake shared) : IValueTaskSource
{
    // The bytes that unexecuted requests may produce, if their replies are as large as the last ones.
    private const int ExpectedReplyBytes = 16 * 1024 * 1024;

    // Before the first reply it assumes the largest size. After a few turns it knows if a client's replies are small.
    private const int FirstReplyBytes = 1024 * 1024;

    // A connection with less than this under way does not wait for the others' requests. So one that asks for little
    // is served at once, however much the others ask.
    private const int FewFrames = 16;
    internal const int FewBytes = 16 * 1024;

    // What a request takes besides its bytes, if it is a batch of its own.
    private const int BytesPerRequest = 128;

    private readonly Lock _lock = new();

    // The loop's continuation parses and posts, so it must not run inside the turn that released the frames.
    private ManualResetValueTaskSourceCore<bool> _source = new() { RunContinuationsAsynchronously = true };

    private long _bytes;
    private int _frames;

    // The requests that the shared intake counts, and the others.
    private IntakeShare _counted;
    private IntakeShare _parked;
    private long _replyBytes = FirstReplyBytes;
    private int _frameLimit = Math.Min(maxFrames, ExpectedReplyBytes / FirstReplyBytes);
    private bool _outputFull;

    // Whether the shared intake lists this gate. That stops the connection only while it has much under way.
    private bool _sharedFull;

    // Whether the connection must also wait while it has many tiny requests.
    private bool _sharedHasTooMany;
    private bool _stopped;
    private bool _waiting;

    // Where its next request waits for room.
    private RoomLine.Place? _place;

    /// <summary>Requests posted and not executed yet.</summary>
    public int OutstandingFrames => Volatile.Read(ref _frames);

    /// <summary>
    /// How many requests may be posted now, at least one. Only <see cref="WaitAsync"/> stops a connection.
    /// </summary>
    public int Room => Math.Max(1, Volatile.Read(ref _frameLimit) - Volatile.Read(ref _frames));

    /// <summary>The memory of the requests that <see cref="Park"/> has taken; 0 once the connection closes.</summary>
    public long ParkedBytes
    {
        get
        {
            lock (_lock)
            {
                return _stopped ? 0
                    : ((long)_parked.Requests * BytesPerRequest) + _parked.SmallBytes + _parked.LargeBytes;
            }
        }
    }

    /// <summary>Whether the connection is not read, although its client reads its replies.</summary>
    public bool WaitsForSilo
    {
        get
        {
            lock (_lock)
            {
                return (_waiting || _place is not null) && !WaitsForClient;
            }
        }
    }

    private bool IsModest => _frames < FewFrames && _bytes < FewBytes;

    private bool WaitsForOthers => _sharedFull && (_sharedHasTooMany ? !IsModest : _bytes >= FewBytes);

    // The room that parking has made is for others. If this connection took it, it would soon be closed.
    private bool WaitsForClient => _outputFull || (_parked.Requests > 0 && !IsModest);

    /// <summary>
    /// Learns the size of replies. A thousand requests of fifty bytes can produce a gigabyte of replies, so the size
    /// decides how many requests to accept. One turn at a time calls this.
    /// </summary>
    /// <param name="bytes">What a turn has written.</param>
    /// <param name="frames">The number of its replies and events.</param>
    /// <param name="turnBytes">What a turn may write. Requests for more than a few turns would only wait.</param>
    public void NoteReplies(int bytes, int frames, int turnBytes = int.MaxValue)
    {
        long expected = Math.Min(ExpectedReplyBytes, 4L * turnBytes);
        long mean = bytes / frames;
        _replyBytes = Math.Max(mean, ((_replyBytes * 3) + mean) / 4);
        int limit = (int)Math.Clamp(expected / Math.Max(1, _replyBytes), 1, maxFrames);
        Volatile.Write(ref _frameLimit, limit);
    }

    /// <summary>Notes requests that were posted.</summary>
    public void Enter(int bytes, int frames)
    {
        IntakeShare share = shared.ShareOf(bytes, frames);
        shared.Enter(share);
        lock (_lock)
        {
            _bytes += bytes;
            _frames += frames;
            _counted += share;
        }
    }

    /// <summary>Notes requests that were executed.</summary>
    public void Leave(int bytes, int frames)
    {
        IntakeShare share = shared.ShareOf(bytes, frames);
        bool resumes;
        lock (_lock)
        {
            _bytes -= bytes;
            _frames -= frames;
            Invariant.Check(_bytes >= 0 && _frames >= 0);
            if (_parked != default)
            {
                var parked = IntakeShare.Min(share, _parked);
                (share, _parked) = (share - parked, _parked - parked);
                shared.NoteParked(-parked.Requests);
            }

            _counted -= share;
            resumes = MayResume();
        }

        shared.Leave(share);
        if (resumes)
        {
            _source.SetResult(true);
        }
    }

    /// <summary>
    /// Takes the posted requests out of the limits that all connections share. They wait until their own client reads,
    /// so others must not wait for them. The caller must limit <see cref="ParkedBytes"/>.
    /// </summary>
    public void Park()
    {
        IntakeShare share;
        lock (_lock)
        {
            (share, _counted) = (_counted, default);
            _parked += share;
            shared.NoteParked(share.Requests);
        }

        shared.Leave(share);
    }

    /// <summary>Sets whether too many replies are unsent.</summary>
    public void SetOutputFull(bool full)
    {
        lock (_lock)
        {
            _outputFull = full;
            if (!MayResume())
            {
                return;
            }
        }

        _source.SetResult(true);
    }

    /// <summary>Called when all connections together have fewer requests again.</summary>
    public void SharedHasRoom()
    {
        lock (_lock)
        {
            _sharedFull = _sharedHasTooMany = false;
            if (!MayResume())
            {
                return;
            }
        }

        _source.SetResult(true);
    }

    /// <summary>Lets everything pass from now on, because the connection is closing.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _stopped = true;
            _place?.Turn.TrySetResult(false);
            if (_sharedFull)
            {
                shared.Forget(this);
            }

            if (!MayResume())
            {
                return;
            }
        }

        _source.SetResult(true);
    }

    /// <summary>Completes when the connection may be read again. One caller at a time.</summary>
    public ValueTask WaitAsync()
    {
        lock (_lock)
        {
            _sharedFull = _sharedFull || (!_stopped && !IsModest && shared.MustWait(this, _bytes >= FewBytes));
            _sharedHasTooMany |= _sharedFull && shared.HasTooMany;
            if (_stopped || (!WaitsForClient && !WaitsForOthers && _bytes < maxBytes && _frames < _frameLimit))
            {
                return ValueTask.CompletedTask;
            }

            _waiting = true;
            _source.Reset();
            return new ValueTask(this, _source.Version);
        }
    }

    /// <summary>Waits for a request's turn. Returns false if the connection closes first.</summary>
    public async ValueTask<bool> WaitForRoomAsync(RoomLine.Place place)
    {
        lock (_lock)
        {
            if (_stopped)
            {
                return false;
            }

            _place = place;
        }

        bool hasTurn = await place.Turn.Task;
        Volatile.Write(ref _place, null);
        return hasTurn;
    }

    void IValueTaskSource.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    private bool MayResume()
    {
        bool roomy = !WaitsForClient && !WaitsForOthers && _bytes <= maxBytes / 2 && _frames <= _frameLimit / 2;
        if (!_waiting || !(_stopped || roomy))
        {
            return false;
        }

        _waiting = false;
        return true;
    }
}
