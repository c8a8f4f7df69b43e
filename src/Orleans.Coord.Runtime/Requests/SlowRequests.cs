using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>
/// Logs requests that took long, and where their time went. It writes a few lines in ten seconds and counts the rest,
/// because a disk that hangs makes thousands of requests slow at once. Only the replica's turns use it.
/// </summary>
/// <param name="logger">Receives the lines.</param>
/// <param name="limit">Requests that take at least this long are slow.</param>
internal sealed partial class SlowRequests(ILogger logger, TimeSpan limit)
{
    private const int LinesAtOnce = 5;
    private const int Remembered = 20;
    private static readonly long _period = 10 * Stopwatch.Frequency;

    private readonly Queue<SlowRequestReport> _newest = new(Remembered);
    private readonly long _limit = (long)(limit.TotalSeconds * Stopwatch.Frequency);
    private long _periodEnd;
    private int _lines;
    private long _untold;

    /// <summary>How many requests were slow.</summary>
    public long Count { get; private set; }

    /// <summary>The newest requests that were logged, oldest first.</summary>
    public IReadOnlyList<SlowRequestReport> Newest => [.. _newest];

    /// <summary>Whether a request that took this long is slow.</summary>
    /// <param name="ticks">Ticks of <see cref="Stopwatch"/>.</param>
    public bool IsSlow(long ticks) => ticks >= _limit;

    /// <summary>Logs a slow request, or only counts it.</summary>
    public void Note(in AnsweredRequest request, in RequestStages stages)
    {
        Count++;
        if (stages.Answered >= _periodEnd)
        {
            _periodEnd = stages.Answered + _period;
            _lines = 0;
        }

        if (_lines++ >= LinesAtOnce)
        {
            _untold++;
            return;
        }

        var reader = new JuteReader(request.Body);
        OpCode op = RequestText.Unwrap(request.Op, ref reader);
        string path = RequestText.PathOf(op, reader.Rest);
        TimeSpan[] parts = [.. stages.Parts.Select(static part => Stopwatch.GetElapsedTime(part.From, part.To))];
        var slow = new SlowRequestReport(
            DateTimeOffset.UtcNow, $"{RequestText.NameOf(op)} {path}".TrimEnd(), request.SessionId,
            request.Connection.RemoteEndPoint.ToString())
        {
            Queue = parts[0], Forward = parts[1], Sync = parts[2], Commit = parts[3], Apply = parts[4],
        };
        if (_newest.Count == Remembered)
        {
            _newest.Dequeue();
        }

        _newest.Enqueue(slow);
        IsSlowOne(
            logger, slow.Request, slow.SessionId, slow.Client, Ms(slow.Total), Ms(slow.Queue),
            Ms(slow.Forward), Ms(slow.Sync), Ms(slow.Commit), Ms(slow.Apply),
            _untold == 0 ? "" : $" {_untold} others were slow since the last such line.");
        _untold = 0;
    }

    private static long Ms(TimeSpan time) => (long)time.TotalMilliseconds;

    [LoggerMessage(
        440, LogLevel.Warning,
        "Slow request: {Request} of session 0x{Session:x} from {Client} took {Total} ms: {Queue} ms until its turn, "
        + "{Forward} ms on the way to the leader and back, {Sync} ms until this member's disk had it, {Commit} ms "
        + "until a majority had it, {Apply} ms until it was answered.{Others} The largest part tells where to look: "
        + "this silo's load, the leader, this silo's disk, the other members, or the request itself")]
    private static partial void IsSlowOne(
        ILogger logger, string request, long session, string client, long total, long queue, long forward,
        long sync, long commit, long apply, string others);
}
