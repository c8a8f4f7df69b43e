using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Sessions that have used up their share of a turn. They go on as far as each turn allows, and cheap slices pass
/// expensive ones. Sessions that ask for little have a line of their own.
/// </summary>
internal sealed class PausedSessions(ReplicaCore core, ReadBudget budget)
{
    // What one turn writes to one client before it looks at that client again.
    private const int TurnOutputBytes = 1 << 20;

    private const int ShortRequestBytes = 64;
    private const int LargeRequestBytes = 16 << 10;

    private readonly FairQueue<ClientSession> _ready = new();

    // Thousands of sessions that were idle may begin a flood at the same moment. So short requests pass long ones.
    private readonly FairQueue<ClientSession> _modest = new();

    // Sessions whose long lists wait for memory, and the one that may finish its list meanwhile.
    private readonly FairQueue<ClientSession> _listers = new();
    private (ClientSession? Session, long Weight) _lister;
    private bool _servesOthers;
    private bool _wasLong;

    /// <summary>Whether sessions continue in the next turn.</summary>
    public bool AnyReady => _ready.Count > 0 || _modest.Count > 0 || _listers.Count > 0;

    /// <summary>Lets as many sessions go on as this turn allows.</summary>
    public void Serve(Action<ClientSession> serve)
    {
        _ready.Sweep(ClientSession.IsDead);
        _modest.Sweep(ClientSession.IsDead);
        ChooseLister();

        // A short turn follows a long one. So no client waits for two long turns in a row.
        int others = _wasLong ? 0 : _ready.Count;
        budget.ServesModest = true;
        for (int left = _modest.Count; left > 0 && budget.HasTimeForModest; left--)
        {
            serve(_modest.Dequeue());
        }

        budget.ServesModest = false;
        _servesOthers = others > 0;
        for (; others > 0 && budget.HasTimeForReady; others--)
        {
            serve(_ready.Dequeue());
        }

        (_wasLong, _servesOthers) = (_servesOthers && budget.IsTurnSpent, false);
    }

    /// <summary>Whether the session being served has had its share.</summary>
    public bool MustPause(ClientSession session) =>
        (budget.IsSliceSpent && !(Plants.Built && core.Has(ReplicaFaults.ReadAll)))
        || session.Connection.Output.Length >= TurnOutputBytes;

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

        long weight = core.Machine.WeightOfRead(op, body, session.Identities.Encoded.Length);
        var reader = new JuteReader(body);
        op = op == OpCode.LinearizableRead ? WrappedRequest.Read(op, ref reader).Op : op;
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
    /// together until most lose their connections. Lists that are much shorter than the running one pass.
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
        if (session == _lister.Session)
        {
            _lister.Weight = weight;
            return false;
        }

        if (weight <= Math.Max(core.Options.MaxReplyBytes / ReplyBytesPerWeight, _lister.Weight / 2))
        {
            return false;
        }

        session.Pause = SessionPause.Turn;
        _listers.Enqueue(session, weight, maySkip: session.Backlog.IsEmpty);
        return true;
    }

    /// <summary>A session's long read is answered. Its next one must queue again.</summary>
    public void EndRead(ClientSession session) => _lister = session == _lister.Session ? default : _lister;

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
        if (budget.IsModest(session))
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

    // Nobody waits for a client that is gone, or does not read.
    private void ChooseLister()
    {
        if (_lister.Session is { State: SessionState.Live, Pause: SessionPause.Turn })
        {
            return;
        }

        _lister = default;
        _listers.Sweep(ClientSession.IsDead);
        if (_listers.Count > 0)
        {
            _lister.Session = _listers.Dequeue();
            MakeReady(_lister.Session);
        }
    }
}
