using System.Diagnostics;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>
/// Passes each answered request to the audit log, the log of slow requests and the traces. Only the replica's turns use
/// it.
/// </summary>
/// <param name="slow">Logs slow requests; null if that is off.</param>
/// <param name="audit">The audit log; null if that is off.</param>
internal sealed class RequestWitness(SlowRequests? slow, AuditLog? audit) : IRequestWitness
{
    // How far the system's cheap clock may lag behind.
    private const int CheapClockMs = 20;

    private readonly IndexTimes _logged = new();
    private readonly IndexTimes _durable = new();
    private readonly IndexTimes _committed = new();
    private readonly LeaderTraces _forwarded = new();
    private bool _leads;
    private long _turnBeganMs;

    /// <summary>How many requests were slow.</summary>
    public long SlowCount => slow?.Count ?? 0;

    /// <summary>How many lines the audit log lacks.</summary>
    public long LostAuditLines => audit?.LostLines ?? 0;

    /// <summary>The newest slow requests, oldest first.</summary>
    public IReadOnlyList<SlowRequestReport> Slow => slow?.Newest ?? [];

    /// <summary>When the newest turn began, in ticks of <see cref="Stopwatch"/>.</summary>
    public long TurnBegan { get; private set; }

    /// <summary>Notes that a turn begins.</summary>
    /// <param name="timestamp">When, in ticks of <see cref="Stopwatch"/>.</param>
    public void BeginTurn(long timestamp) => (TurnBegan, _turnBeganMs) = (timestamp, Environment.TickCount64);

    /// <summary>Looks at the consensus state after a turn.</summary>
    /// <returns>A note about traces for the leader; empty if there is none.</returns>
    public ReadOnlyMemory<byte> EndTurn(RaftNode raft)
    {
        audit?.EndTurn(TurnBegan);
        _leads = raft.Role == RaftRole.Leader;
        _logged.Reached(raft.Log.LastIndex.Value, TurnBegan);
        _durable.Reached(raft.Log.Stable.Value, TurnBegan);
        _committed.Reached(raft.Log.Commit.Value, TurnBegan);
        return _forwarded.TakeNews();
    }

    /// <summary>
    /// Takes another member's note about traced writes that went to the leader. Returns false if it is impossible.
    /// </summary>
    public bool TakeTraces(ReadOnlySpan<byte> note)
    {
        while (!note.IsEmpty)
        {
            if (!LeaderTraces.TryRead(ref note, out long index, out ReadOnlySpan<byte> way))
            {
                return false;
            }

            if (_leads && RequestTraces.IsOn
                && _logged.When(index) is { } logged && _committed.When(index) is { } committed)
            {
                RequestTraces.NoteLed(way, index, logged, _durable.When(index) ?? committed, committed);
            }
        }

        return true;
    }

    /// <inheritdoc/>
    public bool Wants(ClientFrames frames) =>
        // A read takes little time in its turn, and looking at the clock for each one would cost more than it tells.
        slow?.IsSlow(TurnBegan - frames.ReceivedAt) == true;

    /// <inheritdoc/>
    public void Answered(in AnsweredRequest request)
    {
        audit?.Note(request);
        bool isTraced = !request.TraceParent.IsEmpty && RequestTraces.IsOn;
        long received = request.Frames.ReceivedAt;
        if ((!isTraced && !MayBeSlow(received)) || received == 0 || request.Op == OpCode.Ping
            || request.Code == CoordErrorCode.ConnectionLoss)
        {
            return;
        }

        long now = Stopwatch.GetTimestamp();
        bool isSlow = slow?.IsSlow(now - received) == true;
        if (!isSlow && !isTraced)
        {
            return;
        }

        long index = request.Index;
        RequestStages stages = RequestStages.Of(
            received, index == 0 || _leads ? null : request.Frames.TakenAt, index == 0 ? null : _logged.When(index),
            index == 0 ? null : _durable.When(index), TurnBegan, now);
        if (isSlow)
        {
            slow!.Note(request, stages);
        }

        if (isTraced)
        {
            RequestTraces.Note(request, stages, _forwarded);
        }
    }

    /// <inheritdoc/>
    public void Expired(long sessionId) => audit?.NoteExpired(sessionId);

    // Every write asks, and the exact clock costs several times as much as the cheap one.
    private bool MayBeSlow(long received)
    {
        if (slow is null)
        {
            return false;
        }

        long inTurnMs = Environment.TickCount64 - _turnBeganMs + CheapClockMs;
        return slow.IsSlow(TurnBegan + (inTurnMs * Stopwatch.Frequency / 1000) - received);
    }
}
