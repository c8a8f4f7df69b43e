using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Orleans.Coord.Client;

/// <summary>
/// A session, which may need many connections. It queues requests, and resumes on the next server when a connection is
/// lost. It ends once (<see cref="End"/>): when a server says so, when its time-out has passed without a confirmed
/// heartbeat, when its credentials are refused, or when the client is disposed.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification =
    "None of its fields holds a handle or timer, and the token must outlive the session")]
internal sealed partial class Session
{
    private readonly ConcurrentQueue<Request> _queue = new();
    private readonly SemaphoreSlim _places;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _leave = new();
    private readonly Dialer _dialer;
    private readonly Repeats _repeats;
    private readonly Deadlines _deadlines;
    private readonly ILogger _log;
    private readonly TaskCompletionSource _settled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<Task> _holdersTold = new();
    private readonly Lazy<Task> _closeOnServer;
    private Ending? _end;
    private volatile Connection? _connection;
    private volatile bool _closing;
    private long _lastZxid;
    private int _waitingForPlace;

    /// <param name="options">The session's own copy, validated.</param>
    /// <param name="after">What to wait for before the first connection; null for nothing.</param>
    public Session(CoordClientOptions options, Task? after = null)
    {
        Options = options;
        options.Pin ??= new();
        _places = new SemaphoreSlim(options.MaxPendingRequests);
        Credentials = new Credentials(options.Auth);
        ILogger? log = options.LoggerFactory?.CreateLogger<CoordClient>();
        _log = log is null ? NullLogger.Instance : new SafeLogger(log, isQuiet: options.HasGuestSilo);
        _dialer = new Dialer(options, _log);
        Root = new Chroot(_dialer.Root);
        _repeats = new Repeats(this);
        _deadlines = new Deadlines(this);
        _closeOnServer = new(() => SendOwn(new Request<CloseOperation, Nothing>(default)));
        Start(after);
    }

    public CoordClientOptions Options { get; }

    public Chroot Root { get; }

    public WatchTable Watches { get; } = new();

    public StateCell State { get; } = new();

    public WriteNumbers Numbers { get; } = new();

    public Credentials Credentials { get; }

    /// <summary>Completes when nothing more needs to be done for the session.</summary>
    public Task Settled => _settled.Task;

    public bool HasEnded => Volatile.Read(ref _end) is not null;

    /// <summary>Why the session has ended; null while it has not.</summary>
    public string? EndReason => Volatile.Read(ref _end)?.Reason;

    public CancellationToken Lost => LostSources.Token;

    public LostSources LostSources { get; } = new(new CancellationTokenSource());

    public long LastZxid => Volatile.Read(ref _lastZxid);

    public bool QueueIsEmpty => _queue.IsEmpty;

    /// <summary>Whether no caller's request waits for an answer.</summary>
    public bool IsIdle => _places.CurrentCount == Options.MaxPendingRequests;

    /// <summary>Whether every request so far has its place in the queue, so that no later one can pass it.</summary>
    public bool HasQueuedAll => Volatile.Read(ref _waitingForPlace) == 0;

    /// <summary>
    /// All requests without an answer, each queue in the order of the calls. Other threads may change this at any time.
    /// </summary>
    public IEnumerable<Request>[] Waiting => [_repeats, _queue, .. _connection?.Pending ?? []];

    public bool TryPeek([NotNullWhen(true)] out Request? request) => _queue.TryPeek(out request);

    public bool TryDequeue([NotNullWhen(true)] out Request? request) => _queue.TryDequeue(out request);

    /// <summary>Sends what a <see cref="RequestBatch"/> has queued.</summary>
    public void Flush() => _connection?.FlushHereIfIdle();

    public void NoteZxid(long zxid)
    {
        // Only the reader of the one live connection writes it.
        if (zxid > _lastZxid)
        {
            Volatile.Write(ref _lastZxid, zxid);
        }
    }

    /// <summary>Queues a request. Waits first if there are too many.</summary>
    public Task<CoordResult<T>> SendAsync<TOperation, T>(
        Request<TOperation, T> request, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T> =>
        Telemetry.IsOn
            ? SendObservedAsync(request, cancellationToken)
            : SendUnobservedAsync(request, cancellationToken);

    private async Task<CoordResult<T>> SendObservedAsync<TOperation, T>(
        Request<TOperation, T> request, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T>
    {
        using Telemetry.Call call = Telemetry.Begin(request, this);
        try
        {
            CoordResult<T> result = await SendUnobservedAsync(request, cancellationToken).ConfigureAwait(false);
            call.Ended(result.Code);
            return result;
        }
        catch (Exception e)
        {
            call.Failed(e);
            throw;
        }
    }

    private Task<CoordResult<T>> SendUnobservedAsync<TOperation, T>(
        Request<TOperation, T> request, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T>
    {
        // A session that has ended says how. A data source disposes the client of a lost one, which stays a lost one.
        ObjectDisposedException.ThrowIf(_closing && _end?.State != SessionState.Expired, typeof(CoordClient));
        return cancellationToken.IsCancellationRequested ? Task.FromCanceled<CoordResult<T>>(cancellationToken)
            : _places.Wait(0, CancellationToken.None) ? Queue(request, cancellationToken)
            : WaitAndQueueAsync(request, cancellationToken);
    }

    /// <summary>
    /// Queues one of the client's own requests at once. They are few, so the limit does not include them.
    /// </summary>
    public Task<CoordResult<T>> SendOwn<TOperation, T>(Request<TOperation, T> request)
        where TOperation : struct, IOperation<T>
    {
        Enqueue(request);
        return request.Task;
    }

    /// <summary>Completes when the session has ended, and its holders' tokens have run their callbacks.</summary>
    public Task WhenHoldersToldAsync() => _holdersTold.Task.Unwrap();

    /// <summary>Ends the session as expired.</summary>
    /// <param name="reason">Why.</param>
    /// <param name="isUnclosed">Whether the session may still be alive on a server. If so, the client closes it there
    /// as soon as it can connect.</param>
    public void Expire(string reason, bool isUnclosed = false)
    {
        if (End(new(SessionState.Expired, reason, SessionLost, isUnclosed)))
        {
            Log.Expired(_log, SessionId, reason);
            Telemetry.SessionWasLost();
        }
    }

    /// <summary>Creates the exception for an operation after the session has ended.</summary>
    /// <param name="path">The operation's path.</param>
    /// <param name="sent">Whether it is a write that had been sent.</param>
    public Exception EndError(string? path, bool sent) => _end!.Error(path, sent, _end.Reason);

    private static SessionLostException SessionLost(string? path, bool sent, string reason) => new(path, sent, reason);

    private bool End(Ending ending)
    {
        if (Interlocked.CompareExchange(ref _end, ending, null) is not null)
        {
            return false;
        }

        // Does not wait for the callbacks, because this may be the heartbeat thread.
        _holdersTold.SetResult(LostSources.CancelAllAsync());
        // After the tokens, so that code that waited for the state finds them cancelled.
        State.TrySet(ending.State);
        _ = _stop.CancelAsync();
        _connection?.Abort("the session has ended");
        ForgetGrace("the session has ended");
        Watches.Fail(EndError(null, sent: false));
        FailQueued();
        _deadlines.Dispose();
        return true;
    }

    private async Task<CoordResult<T>> WaitAndQueueAsync<TOperation, T>(
        Request<TOperation, T> request, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T>
    {
        Task<CoordResult<T>> answer;
        Interlocked.Increment(ref _waitingForPlace);
        try
        {
            await WaitForPlaceAsync(request, cancellationToken).ConfigureAwait(false);
            answer = Queue(request, cancellationToken);
        }
        finally
        {
            Interlocked.Decrement(ref _waitingForPlace);
        }

        return await answer.ConfigureAwait(false);
    }

    private Task<CoordResult<T>> Queue<TOperation, T>(
        Request<TOperation, T> request, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T>
    {
        request.Begin(_places, cancellationToken);
        request.AskedAt = Options.TimeProvider.GetTimestamp();
        Enqueue(request);
        _deadlines.Watch();
        return request.Task;
    }

    private void Enqueue(Request request)
    {
        _queue.Enqueue(request);
        if (!RequestBatch.IsOpen(this))
        {
            _connection?.ScheduleFlush();
        }

        if (Volatile.Read(ref _end) is not null)
        {
            FailQueued();
        }
    }

    private void FailQueued()
    {
        while (_queue.TryDequeue(out Request? request))
        {
            request.Fail(EndError(request.CallerPath, sent: false));
        }
    }
}
