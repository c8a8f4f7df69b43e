using System.Numerics;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Sessions that have used up their share of a turn. They go on as far as each turn allows, and cheap slices pass
/// expensive ones. Sessions that ask for little have a line of their own.
/// </summary>
internal sealed class PausedSessions(ReplicaCore core, ReadBudget budget, Answers answers)
{
    // What one turn writes to one client before it looks at that client again.
    private const int TurnOutputBytes = 1 << 20;
    private const int LeastTurnOutputBytes = 8 << 10;

    private const int ShortRequestBytes = 64;
    private const int LargeRequestBytes = 16 << 10;

    private readonly FairQueue<ClientSession> _ready = new();

    // Thousands of sessions that were idle may begin a flood at the same moment. So short requests pass long ones.
    private readonly FairQueue<ClientSession> _modest = new();

    // Sessions whose long lists wait for memory. A line exists while one of its lists runs.
    private readonly List<ListLine> _listers = [];

    // The lists that their lines wait for. They get every second long turn, however many other sessions are ready.
    private readonly FairQueue<ClientSession> _awaited = new();
    private bool _awaitedGoes;
    private bool _servesOthers;
    private bool _wasLong;

    /// <summary>Whether sessions continue in the next turn.</summary>
    public bool AnyReady => _ready.Count > 0 || _modest.Count > 0 || _listers.Count > 0 || _awaited.Count > 0;

    /// <summary>Lets as many sessions go on as this turn allows.</summary>
    public void Serve(Action<ClientSession> serve)
    {
        _ready.Sweep(ClientSession.IsDead);
        _modest.Sweep(ClientSession.IsDead);
        _awaited.Sweep(ClientSession.IsDead);
        ChooseListers();

        // A short turn follows a long one. So no client waits for two long turns in a row.
        _awaitedGoes ^= !_wasLong;
        FairQueue<ClientSession> line = _awaited.Count > 0 && (_awaitedGoes || _ready.Count == 0) ? _awaited : _ready;
        int others = _wasLong ? 0 : line.Count;
        budget.ServesModest = true;
        for (int left = _modest.Count; left > 0 && budget.HasTimeForModest; left--)
        {
            serve(_modest.Dequeue());
        }

        budget.ServesModest = false;
        _servesOthers = others > 0;
        for (; others > 0 && budget.HasTimeForReady; others--)
        {
            serve(line.Dequeue());
        }

        (_wasLong, _servesOthers) = (_servesOthers && budget.IsTurnSpent, false);
    }

    /// <summary>Whether the session being served has had its share.</summary>
    public bool MustPause(ClientSession session) =>
        (budget.IsSliceSpent && !(Plants.Built && core.Has(ReplicaFaults.ReadAll)))
        || (session.Connection.OutputLength is >= LeastTurnOutputBytes and int written
            && written >= Math.Min(TurnOutputBytes, session.Connection.TurnBytes));

    /// <summary>
    /// Moves the session being served to the other line, if it has asked for little so far and now asks for much.
    /// Otherwise hundreds of such sessions would each take a turn from those that really ask for little.
    /// </summary>
    /// <returns>Whether the read has to wait.</returns>
    public bool PutsOff(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        if (!budget.ServesModest)
        {
            return false;
        }

        long weight = answers.Weigh(session, op, body);
        op = Unwrapped(op, body);
        if (Operation.Of(op).Kind != OperationKind.Read
            || (body.Length <= LargeRequestBytes && weight < ReadBudget.LargeReadWeight && !LongRead.IsLong(op)))
        {
            return false;
        }

        session.SliceWork = budget.Estimate(body.Length, weight);
        Pause(session);
        return true;
    }

    /// <summary>
    /// Lets long lists of children run one after the other while memory is short. Otherwise all of them would grow
    /// together until most lose their connections. A list waits only for those of a similar length.
    /// </summary>
    /// <returns>Whether the read has to wait.</returns>
    public bool WaitsForMemory(ClientSession session, in PendingRequest read, bool isMemoryShort)
    {
        // A list is long from about 1/256 of the largest reply on.
        const int ReplyBytesPerWeight = 64 << 10;
        if (!isMemoryShort && _listers.Count == 0)
        {
            return false;
        }

        long weight = core.Machine.WeightOfRead(read.Op, read.Body.Span, identityBytes: 0);
        if (weight <= core.Options.MaxReplyBytes / ReplyBytesPerWeight || LineRunning(session) is not null)
        {
            return false;
        }

        session.Pause = SessionPause.Turn;
        session.Unfinished.Age = session.Unfinished.Age.Stop(core.Now.MonotonicMs);
        // Data and subtrees can take much longer than the number of children suggests.
        bool isPlain = Unwrapped(read.Op, read.Body.Span) is not (OpCode.FilteredListWithStatsAndData
            or OpCode.ListRecursive);
        LineFor((BitOperations.Log2((ulong)weight), isPlain))
            .Waiting.Enqueue(session, weight, maySkip: session.Backlog.IsEmpty);
        return true;
    }

    /// <summary>A session's long read is answered. Its next one must queue again.</summary>
    public void EndRead(ClientSession session) => LineRunning(session)?.Running = null;

    /// <summary>Pauses a session if the replies of earlier turns fill its output. Returns whether they do.</summary>
    public bool WaitsForClient(ClientSession session)
    {
        bool isFull = session.Connection.IsOutputFull;
        if (isFull)
        {
            Pause(session);
        }

        return isFull;
    }

    /// <summary>A session goes on in a later turn, or when its client has read its output.</summary>
    public void Pause(ClientSession session)
    {
        if (session.IsPaused)
        {
            return;
        }

        core.Counters.Pauses++;
        if (session.Connection.IsOutputFull)
        {
            session.Pause = SessionPause.Output;
        }
        else
        {
            MakeReady(session);
        }
    }

    /// <summary>A session goes on in a later turn.</summary>
    public void MakeReady(ClientSession session)
    {
        session.Pause = SessionPause.Turn;
        if (LineRunning(session) is not null)
        {
            _awaited.Enqueue(session, session.SliceWork, maySkip: false);
        }
        else if (budget.IsModest(session))
        {
            // Without the bounds, tens of thousands of short requests could pass a long one.
            int bytes = Math.Clamp(session.Backlog.NextBytes, ShortRequestBytes, LargeRequestBytes);
            _modest.Enqueue(session, bytes, maySkip: true);
        }
        else
        {
            // A pipeline that has just had its turn in this line waits for all others.
            _ready.Enqueue(session, session.SliceWork, maySkip: !_servesOthers || session.Backlog.IsEmpty);
        }
    }

    private static OpCode Unwrapped(OpCode op, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        return op == OpCode.LinearizableRead ? WrappedRequest.Read(op, ref reader).Op : op;
    }

    private void ChooseListers()
    {
        foreach (ListLine line in _listers)
        {
            // Nobody waits for a client that is gone, or does not read.
            if (line.Running is not { State: SessionState.Live, Pause: SessionPause.Turn })
            {
                line.Running = null;
                line.Waiting.Sweep(ClientSession.IsDead);
                if (line.Waiting.Count > 0)
                {
                    MakeReady(line.Running = line.Waiting.Dequeue());
                }
            }
        }

        _listers.RemoveAll(static line => line.Running is null);
    }

    private ListLine? LineRunning(ClientSession session)
    {
        foreach (ListLine line in _listers)
        {
            if (line.Running == session)
            {
                return line;
            }
        }

        return null;
    }

    private ListLine LineFor((int Size, bool IsPlain) kind)
    {
        if (_listers.Find(other => other.Kind == kind) is not { } line)
        {
            _listers.Add(line = new ListLine(kind));
        }

        return line;
    }

    // Lists whose weights have the same logarithm.
    private sealed class ListLine((int Size, bool IsPlain) kind)
    {
        public (int Size, bool IsPlain) Kind => kind;

        public FairQueue<ClientSession> Waiting { get; } = new();

        public ClientSession? Running { get; set; }
    }
}
