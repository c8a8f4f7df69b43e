using System.Diagnostics;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>What happens to a request that was sent when its connection is lost.</summary>
internal enum OnLoss
{
    /// <summary>It changes nothing, so it is sent again on the next connection.</summary>
    Repeat,

    /// <summary>
    /// It is a write and may have happened. With a number it is sent again. Without one, the caller is told.
    /// </summary>
    Unknown,

    /// <summary>It belongs to the connection and ends with it.</summary>
    Drop,
}

/// <summary>Which one-shot watch a read sets.</summary>
internal enum OneShotKind
{
    None,
    Data,
    Exist,
    Children,
}

/// <summary>
/// An operation's wire format and result. Structs implement it, so that a request is a single object.
/// </summary>
/// <typeparam name="T">What the answer holds.</typeparam>
internal interface IOperation<T>
{
    OpCode Code { get; }

    /// <summary>The path as the server knows it; null when there is none.</summary>
    string? Path { get; }

    OnLoss OnLoss { get; }

    void Write(JuteWriter writer, bool watch);

    T Read(ref JuteReader reader);
}

/// <summary>A request from its call to its end. It is queued, written once per connection, and ended once.</summary>
internal abstract class Request
{
    private const int Sent = 1;
    private const int EndedUnsent = 2;

    private CancellationTokenRegistration _cancellation;
    private SemaphoreSlim? _place;
    private int _fate;

    public abstract OpCode Code { get; }

    public abstract string? Path { get; }

    public abstract OnLoss OnLoss { get; }

    /// <summary>The root that the caller's paths are below; null for a request of the client's own.</summary>
    public Chroot? Root { get; set; }

    /// <summary>The path as the caller wrote it; null when there is none.</summary>
    public string? CallerPath => Path is { } path && Root is { } root ? root.ToClient(path) : Path;

    /// <summary>True once the caller has its answer or has cancelled.</summary>
    public abstract bool IsAnswered { get; }

    /// <summary>The one-shot watch to set. The writer omits it if a persistent watch covers it.</summary>
    public OneShotKind Watch { get; init; }

    /// <summary>The request's number on the current connection.</summary>
    public int Xid { get; set; }

    /// <summary>On how many connections it was sent.</summary>
    public int Sends { get; set; }

    /// <summary>The session's number for a write that the server runs once; 0 while it has none.</summary>
    public long Number { get; set; }

    /// <summary>Bytes of its frame on the current connection.</summary>
    public int FrameBytes { get; set; }

    /// <summary>When the caller asked, by the session's clock; null for one of the client's own requests.</summary>
    public long? AskedAt { get; set; }

    /// <summary>The request's span, if it is recorded. The server continues the trace if it can.</summary>
    public ActivityContext? Trace { get; set; }

    /// <summary>Whether it is a read that must see everything acknowledged before it was sent.</summary>
    public bool IsLinearizable { get; init; }

    /// <summary>How much of the server's reserve it asks for.</summary>
    public abstract ReserveLevel Reserve { get; }

    public abstract void WriteBody(JuteWriter writer, bool watch);

    /// <summary>Writes the body, or fails the request. A caller's list may throw from its enumerator.</summary>
    public bool TryWriteBody(JuteWriter writer, bool watch)
    {
        try
        {
            WriteBody(writer, watch);
            return true;
        }
        catch (Exception e)
        {
            Fail(e);
            return false;
        }
    }

    /// <summary>Ends it with the server's answer. Returns false if the answer cannot be read.</summary>
    public abstract bool Answer(CoordErrorCode code, ref JuteReader body);

    /// <summary>Ends it with an error. For a write that was sent, that is the cause of an unknown outcome.</summary>
    public abstract void Fail(Exception error);

    /// <summary>Fails the caller's task, but leaves the request where it is queued or under way.</summary>
    public abstract void GiveUp(Exception error);

    /// <summary>Claims it for sending. Returns false if its caller was told that it was never sent.</summary>
    public bool TrySend() => Interlocked.CompareExchange(ref _fate, Sent, 0) != EndedUnsent;

    /// <summary>Makes sure that it is never sent. Returns false if it already was.</summary>
    public bool TryEndUnsent() => Interlocked.CompareExchange(ref _fate, EndedUnsent, 0) != Sent;

    /// <summary>Lets the caller cancel it. <see cref="End"/> gives the place back.</summary>
    public void Begin(SemaphoreSlim place, CancellationToken cancellationToken)
    {
        _place = place;
        if (cancellationToken.CanBeCanceled)
        {
            _cancellation = cancellationToken.UnsafeRegister(
                static (state, token) => ((Request)state!).Cancel(token), this);
        }
    }

    /// <summary>Call this once, when the request is no longer queued or under way.</summary>
    public void End()
    {
        _cancellation.Dispose();
        Interlocked.Exchange(ref _place, null)?.Release();
    }

    protected abstract void Cancel(CancellationToken token);

    /// <summary>The error for the caller. It must not deny a write that may have happened.</summary>
    protected Exception ForCaller(Exception error) => error switch
    {
        _ when OnLoss != OnLoss.Unknown || Sends == 0 => error,
        OutcomeUnknownException or SessionLostException { OutcomeUnknown: true } => error,
        SessionLostException => new SessionLostException(CallerPath, outcomeUnknown: true),
        // The caller has stopped waiting, as with a cancellation.
        ObjectDisposedException { ObjectName: nameof(CoordClient) } => error,
        _ => new OutcomeUnknownException(CallerPath, error),
    };

    /// <summary>
    /// Whether the code refuses a repeated write, but says nothing about its earlier attempts. A server may give these
    /// codes without looking at the number. It never throttles a write that has run.
    /// </summary>
    protected bool RefusesOnlyTheRepeat(CoordErrorCode code) => OnLoss == OnLoss.Unknown && Sends > 1
        && code is CoordErrorCode.SystemError or CoordErrorCode.NotReadOnly or CoordErrorCode.EphemeralOnLocalSession
            or CoordErrorCode.SessionClosedRequireSaslAuth or CoordErrorCode.SessionMoved
            or CoordErrorCode.SessionExpired;
}

/// <summary>A request of one operation.</summary>
/// <typeparam name="TOperation">The operation.</typeparam>
/// <typeparam name="T">What its answer holds.</typeparam>
internal sealed class Request<TOperation, T>(TOperation operation) : Request
    where TOperation : struct, IOperation<T>
{
    private readonly TaskCompletionSource<CoordResult<T>> _source =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TOperation Operation => operation;

    public override OpCode Code => operation.Code;

    public override string? Path => operation.Path;

    public override OnLoss OnLoss => operation.OnLoss;

    public override bool IsAnswered => _source.Task.IsCompleted;

    public override ReserveLevel Reserve =>
        (operation is MultiOperation multi ? multi.Root.Reserve?.LevelOf(multi) : Root?.Reserve?.LevelOf(Code, Path))
        ?? ReserveLevel.None;

    public Task<CoordResult<T>> Task => _source.Task;

    /// <summary>Runs on the reader, in the order of the answers, before the caller gets the answer.</summary>
    public Action<CoordErrorCode, T?>? Answered { get; init; }

    public override void WriteBody(JuteWriter writer, bool watch) => operation.Write(writer, watch);

    public override bool Answer(CoordErrorCode code, ref JuteReader body)
    {
        if (RefusesOnlyTheRepeat(code))
        {
            Fail(CoordException.For(code, CallerPath));
            return true;
        }

        T? value = code == CoordErrorCode.Ok ? operation.Read(ref body) : default;
        if (body.Failed)
        {
            Fail(new CoordException(
                CoordErrorCode.MarshallingError, CallerPath, $"The server's answer to {Code} is not valid"));
            return false;
        }

        Answered?.Invoke(code, value);
        _source.TrySetResult(new CoordResult<T>(code, value));
        End();
        return true;
    }

    public override void Fail(Exception error)
    {
        GiveUp(ForCaller(error));
        End();
    }

    public override void GiveUp(Exception error)
    {
        // Reading the exception marks it as observed, if nobody awaits the request.
        _source.TrySetException(error);
        _ = _source.Task.Exception;
    }

    protected override void Cancel(CancellationToken token) => _source.TrySetCanceled(token);
}
