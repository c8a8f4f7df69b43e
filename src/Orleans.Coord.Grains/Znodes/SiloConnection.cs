using System.Collections.Concurrent;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>One connection of a silo to its own replica. It passes each answer to the caller that asked.</summary>
internal sealed class SiloConnection : IOutputSink
{
    // What Orleans and this class keep for a call, besides its arguments.
    private const int CallBytes = 2048;

    private readonly ConcurrentDictionary<int, Question> _asked = [];
    private readonly TaskCompletionSource<int> _welcomed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WatchSignals _signals = new();
    private readonly Lock _watching = new();
    private readonly ReplicaConnection _connection;
    private readonly GrainRefusals _refusals;
    private CoordErrorCode _endCode = CoordErrorCode.ConnectionLoss;
    private uint _asks;
    private bool _isOver;

    public SiloConnection(LocalReplicas replicas)
    {
        Replica = replicas.Own;
        _connection = new ReplicaConnection(Replica, replicas.BudgetsOf(Replica), this, replicas.Refusals);
        _refusals = replicas.Refusals;
        Welcomed = WelcomeAsync();

        async Task<int> WelcomeAsync()
        {
            await _started.Task.ConfigureAwait(false);
            return await _welcomed.Task.ConfigureAwait(false);
        }
    }

    /// <summary>
    /// The time-out of the session that the replica gave, in milliseconds; 0 for none. Completes once the replica has
    /// answered and the credentials are posted, so that no call passes them.
    /// </summary>
    public Task<int> Welcomed { get; }

    /// <summary>The other end.</summary>
    public LocalReplica Replica { get; }

    /// <summary>
    /// Whether the connection is over, so that nothing can be asked. The replica closes it earlier, within a turn. But
    /// the last replies, which may say why, come only at the end of that turn.
    /// </summary>
    public bool IsOver => Volatile.Read(ref _isOver);

    /// <summary>Why the replica refused the caller; null if the connection is up or ended for another reason.</summary>
    public CoordErrorCode? Refusal => _endCode == CoordErrorCode.ConnectionLoss ? null : _endCode;

    /// <summary>When it ended, in milliseconds since the machine's start.</summary>
    public long EndedMs { get; private set; } = long.MaxValue;

    /// <summary>Whether any watch is set.</summary>
    public bool IsWatched => _signals.IsUsed;

    /// <summary>Opens a new session for a caller with these credentials.</summary>
    public void Start(int timeoutMs, IReadOnlyList<CallerCredential> credentials)
    {
        _connection.Connect(new ConnectRequest(
            0, 0, timeoutMs, 0, new byte[CoordLimits.PasswordBytes], CanBeReadOnly: false, HasReadOnlyByte: false));
        if (credentials.Count > 0)
        {
            var frames = new JuteWriter();
            foreach (CallerCredential credential in credentials)
            {
                ZnodeRequest.Auth(credential).WriteFrame(frames, ZnodeRequest.AuthXid);
            }

            _connection.Post(frames.WrittenMemory);
        }

        _started.SetResult();
    }

    /// <summary>
    /// Sends a request. If no answer comes, the code says how the connection ended. The request is refused if the
    /// budget for requests is used up, because Orleans puts no limit on calls that nobody awaits.
    /// </summary>
    /// <param name="request">The operation and its body.</param>
    public Task<Answer> AskAsync(ZnodeRequest request)
    {
        if (_connection.IsOverBudget)
        {
            _refusals.Add("the requests of all clients take too much memory (Coord:MaxLargeRequestsBytes)");
            return Task.FromResult(new Answer(CoordErrorCode.ThrottledOp, 0, default));
        }

        // Always positive, however many there are: negative numbers have meanings of their own.
        int xid = (int)(Interlocked.Increment(ref _asks) % int.MaxValue) + 1;
        var answer = new Question(request);
        _asked[xid] = answer;
        var frames = new JuteWriter();
        request.WriteFrame(frames, xid);
        // The call's own arguments take as much.
        _connection.Post(frames.WrittenMemory, extraBytes: CallBytes + frames.Length);
        if (IsOver)
        {
            FailAsked();
        }

        return answer.Task;
    }

    /// <summary>Sets a watch, or joins others that wait for the same one.</summary>
    public async Task<Answer> WatchAsync(WatchSignal signal)
    {
        Task<Answer> asked;
        // When one waiter leaves and another one comes, their requests must be sent in the order in which the table
        // changes.
        lock (_watching)
        {
            _signals.Add(signal);
            asked = AskAsync(ZnodeRequest.AddWatch(signal.Path, signal.Scope));
        }

        return await asked;
    }

    /// <summary>Gives up a watch. It is removed if nobody else waits for it.</summary>
    public void Unwatch(WatchSignal signal)
    {
        lock (_watching)
        {
            if (_signals.Remove(signal) && !IsOver)
            {
                Post(ZnodeRequest.RemoveWatch(signal.Path, signal.Scope), ZnodeRequest.UnaskedXid);
            }
        }
    }

    /// <inheritdoc cref="WatchSignals.Take"/>
    public (long UpTo, bool HasFired) Take(WatchSignal signal) => _signals.Take(signal);

    /// <summary>Keeps the session alive, and learns how far the replica is.</summary>
    public void Beat()
    {
        if (IsWatched)
        {
            // The replica answers this by itself, at once. A heartbeat would ask the leader.
            Post(ZnodeRequest.Read(OpCode.Exists, "/"), ZnodeRequest.UnaskedXid);
        }
        else
        {
            Post(ZnodeRequest.Ping, ZnodeRequest.PingXid);
        }
    }

    /// <summary>Who the replica takes the caller for; null if the connection is over.</summary>
    public Task<CallerIdentities?> IdentifyAsync() =>
        Replica.LookAsync(_ => (_connection.Attachment as ClientSession)?.Identities);

    /// <summary>Ends the session once its requests are answered.</summary>
    public void Finish() => Post(ZnodeRequest.Close, ZnodeRequest.UnaskedXid);

    /// <summary>Ends the session, and the calls that still wait for an answer.</summary>
    public void Leave()
    {
        Finish();
        _connection.Abort();
    }

    public void Add(ReadOnlySpan<byte> frames)
    {
        if (!_welcomed.Task.IsCompleted)
        {
            _welcomed.TrySetResult(TimeoutOf(TakeFrame(ref frames)));
        }

        while (!frames.IsEmpty)
        {
            Take(TakeFrame(ref frames));
        }
    }

    public void End()
    {
        EndedMs = Math.Min(EndedMs, Environment.TickCount64);
        Interlocked.Exchange(ref _isOver, true);
        _welcomed.TrySetResult(0);
        FailAsked();
        _signals.End();
    }

    private void Take(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        int xid = reader.ReadInt();
        long zxid = reader.ReadLong();
        var code = (CoordErrorCode)reader.ReadInt();
        if (xid == ZnodeRequest.EventXid)
        {
            reader.ReadInt();
            reader.ReadInt();
            _signals.Told(zxid - 1);
            _signals.Fired(reader.ReadText());
            return;
        }

        _signals.Told(zxid);
        if (code is CoordErrorCode.AuthFailed or CoordErrorCode.SessionClosedRequireSaslAuth)
        {
            // The connection ends after this reply.
            _endCode = code;
        }

        if (_asked.TryRemove(xid, out Question? answer))
        {
            // Data go straight into the array that the caller gets. A second copy would double the garbage.
            byte[]? data = answer.GetsData && code == CoordErrorCode.Ok ? reader.ReadBuffer().ToArray() : null;
            answer.TrySetResult(new Answer(code, zxid, reader.Rest.ToArray()) { Data = data });
        }
    }

    private void Post(ZnodeRequest request, int xid)
    {
        var frame = new JuteWriter();
        request.WriteFrame(frame, xid);
        _connection.Post(frame.WrittenMemory);
    }

    private void FailAsked()
    {
        foreach (int xid in _asked.Keys)
        {
            if (_asked.TryRemove(xid, out Question? answer))
            {
                answer.TrySetResult(new Answer(_endCode, 0, default));
            }
        }
    }

    private static ReadOnlySpan<byte> TakeFrame(ref ReadOnlySpan<byte> rest)
    {
        int length = new JuteReader(rest).ReadInt();
        ReadOnlySpan<byte> frame = rest.Slice(FrameDecoder.PrefixBytes, length);
        rest = rest[(FrameDecoder.PrefixBytes + length)..];
        return frame;
    }

    private static int TimeoutOf(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        reader.ReadInt();
        return reader.ReadInt();
    }

    // The caller's code must not run in the replica's turn.
    private sealed class Question(ZnodeRequest request)
        : TaskCompletionSource<Answer>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public bool GetsData { get; } = request.GetsData;
    }
}

/// <summary>The replica's reply.</summary>
/// <param name="Code">ZooKeeper's code. If no reply came, it says how the connection ended.</param>
/// <param name="Zxid">The newest zxid that the replica had applied; for a write, its own.</param>
/// <param name="Body">The rest of the reply.</param>
internal readonly record struct Answer(CoordErrorCode Code, long Zxid, ReadOnlyMemory<byte> Body)
{
    /// <summary>A znode's data, if they were read. The body then has only what follows them.</summary>
    public byte[]? Data { get; init; }
}
