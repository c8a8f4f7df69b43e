using System.Diagnostics;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>
/// Spans of requests whose clients named the trace they belong to. They are created when a request is answered, from
/// recorded times, and outside the replica's turn. So listeners cannot slow it down.
/// </summary>
internal static class RequestTraces
{
    // If a listener is slow, further spans are dropped, so that they do not fill the memory.
    private const int MostWaiting = 10_000;

    private static readonly ActivitySource _source = new(CoordMeter.Name);
    private static int _waiting;

    /// <summary>Whether anybody listens for spans.</summary>
    public static bool IsOn => _source.HasListeners();

    /// <summary>Makes the spans of a request. The call is cheap, because the work is done later.</summary>
    /// <param name="request">The request.</param>
    /// <param name="stages">Its times.</param>
    /// <param name="leader">Is told if the request went to the leader.</param>
    public static void Note(in AnsweredRequest request, in RequestStages stages, LeaderTraces leader)
    {
        var reader = new JuteReader(request.Body);
        OpCode op = RequestText.Unwrap(request.Op, ref reader);
        Later(new Traced(
            ParentOf(request.TraceParent), op, RequestText.PathOf(op, reader.Rest), request.SessionId, request.Code,
            request.Index, stages, leader).Emit);
    }

    /// <summary>Makes the leader's spans of a write that another member has sent it. This call is cheap too.</summary>
    /// <param name="way">The span of the way to the leader, in the form in which clients name one.</param>
    /// <param name="index">The write's entry.</param>
    /// <param name="logged">When it was in the leader's log, in ticks of <see cref="Stopwatch"/>.</param>
    /// <param name="durable">When the leader's disk had it.</param>
    /// <param name="committed">When a majority had it.</param>
    public static void NoteLed(ReadOnlySpan<byte> way, long index, long logged, long durable, long committed)
    {
        ActivityContext parent = ParentOf(way);
        Later(() =>
        {
            using Activity? whole = _source.StartActivity(
                "coord.lead", ActivityKind.Internal, parent, startTime: Time(logged));
            if (whole is not null)
            {
                durable = Math.Clamp(durable, logged, committed);
                whole.SetTag("coord.zxid", $"0x{index:x}");
                Part("sync", whole, logged, durable);
                Part("commit", whole, durable, committed);
                whole.SetEndTime(Time(committed).UtcDateTime);
            }
        });
    }

    private static void Later(Action emit)
    {
        if (Interlocked.Increment(ref _waiting) > MostWaiting)
        {
            Interlocked.Decrement(ref _waiting);
            return;
        }

        ThreadPool.UnsafeQueueUserWorkItem(
            static work =>
            {
                Interlocked.Decrement(ref _waiting);
                try
                {
                    work();
                }
                catch (Exception)
                {
                    // An application's listener may throw anything.
                    // Only this request's spans are lost. On this thread, an exception would end the process.
                }
            },
            emit, preferLocal: false);
    }

    private static ActivityContext Part(string name, Activity whole, long from, long to)
    {
        using Activity? part = _source.StartActivity(
            $"coord.{name}", ActivityKind.Internal, whole.Context, startTime: Time(from));
        part?.SetEndTime(Time(to).UtcDateTime);
        return part?.Context ?? default;
    }

    private static DateTimeOffset Time(long timestamp) => DateTimeOffset.UtcNow - Stopwatch.GetElapsedTime(timestamp);

    private static ActivityContext ParentOf(ReadOnlySpan<byte> parent) => new(
        ActivityTraceId.CreateFromBytes(parent[..TracedRequest.TraceIdBytes]),
        ActivitySpanId.CreateFromBytes(parent[TracedRequest.TraceIdBytes..^1]),
        (ActivityTraceFlags)parent[^1], isRemote: true);

    private sealed record Traced(
        ActivityContext Parent, OpCode Op, string Path, long SessionId, CoordErrorCode Code, long Index,
        RequestStages Stages, LeaderTraces Leader)
    {
        public void Emit()
        {
            string method = $"coord/{Op}";
            using Activity? whole = _source.StartActivity(
                method, ActivityKind.Server, Parent, startTime: Time(Stages.Received));
            if (whole is null)
            {
                return;
            }

            whole.SetTag("rpc.system.name", "coord").SetTag("rpc.method", method);
            whole.SetTag("rpc.response.status_code", Code.ToString());
            whole.SetTag("coord.path", Path).SetTag("coord.session", $"0x{SessionId:x}");
            whole.SetTag("coord.zxid", Index == 0 ? null : $"0x{Index:x}");
            if (ErrorCodes.IsError(Code))
            {
                whole.SetTag("error.type", Code.ToString()).SetStatus(ActivityStatusCode.Error);
            }

            foreach ((string name, long from, long to) in Stages.Parts.Where(static part => part.To > part.From))
            {
                ActivityContext span = Part(name, whole, from, to);
                if (name == "forward" && span != default)
                {
                    Leader.Add(Index, span);
                }
            }

            whole.SetEndTime(Time(Stages.Answered).UtcDateTime);
        }
    }
}
