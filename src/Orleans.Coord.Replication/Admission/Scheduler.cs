using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>What a session's next request waits for.</summary>
internal enum Wait : byte
{
    /// <summary>Nothing: the session is being served, or has no request that could be.</summary>
    None,

    /// <summary>Its place in the round of sessions.</summary>
    Round,

    /// <summary>The end of this turn, which has written enough to its connection.</summary>
    NextTurn,

    /// <summary>Room in the <see cref="Replication.WriteWindow"/>.</summary>
    WriteWindow,

    /// <summary>Room in the budget for replies.</summary>
    ReplyBudget,

    /// <summary>Its own client, which must read first.</summary>
    Client,

    /// <summary>The answer to an earlier request of the same session.</summary>
    EarlierAnswer,

    /// <summary>The leader, or room in the log. It tries again after each tick, entry and message.</summary>
    Log,
}

/// <summary>
/// Decides which session is served next, and for how long: deficit round robin (Shreedhar and Varghese, 1995). Each
/// visit grants a session the same quantum of <see cref="Cost"/>. One that overdraws it, as with a large request, sits
/// out as many rounds. Sessions that wait for the write window or the reply budget keep their order in a queue beside
/// the round, and are served in the same way whenever there is room. While the <see cref="Rate"/> is used up, all
/// sessions wait in their places.
/// </summary>
/// <param name="turnCost">What the requests of one turn may cost.</param>
/// <param name="window">The write window.</param>
/// <param name="replies">The reply budget.</param>
internal sealed class Scheduler(long turnCost, WriteWindow window, ReplyRoom replies)
{
    private const int QuantaInTurn = 20;

    private readonly long _quantum = Math.Max(1, turnCost / QuantaInTurn);
    private readonly LinkedList<ClientSession> _round = [];
    private readonly LinkedList<ClientSession> _writers = [];
    private readonly LinkedList<ClientSession> _readers = [];
    private readonly LinkedList<ClientSession> _nextTurn = [];
    private readonly LinkedList<ClientSession> _retries = [];

    // The queue that the session being served has come from; null if it has not waited.
    private LinkedList<ClientSession>? _source;
    private long _sliceEnd;
    private uint _visits;

    /// <summary>The limit on requests in a second; null for none.</summary>
    public RequestRate? Rate { get; set; }

    /// <summary>What this turn has cost so far.</summary>
    public long Spent { get; private set; }

    /// <summary>What the session being served may still spend.</summary>
    public long SliceLeft => Math.Max(0, _sliceEnd - Spent);

    /// <summary>Whether the session being served may propose a write. It must not pass others that wait.</summary>
    public bool MayWrite => window.HasRoom && (_writers.Count == 0 || _source == _writers);

    /// <summary>Whether any reply has room. Otherwise a large one needs <see cref="TryAdmit"/>.</summary>
    public bool MayReadMuch => _readers.Count == 0 && !replies.IsShort;

    /// <summary>Whether a session could be served in the next turn.</summary>
    public bool WantsTurn => HasWork || _nextTurn.Count > 0;

    /// <summary>Whether a session waits for something that causes no turn by itself.</summary>
    public bool WantsTick => _writers.Count + _readers.Count + _retries.Count > 0
        || (IsSlowed && _round.Count > 0);

    /// <summary>Whether a session that has not waited may be served at once.</summary>
    public bool IsIdle => Spent < turnCost && !HasWork && !IsSlowed;

    private bool HasWork => (_round.Count > 0 || HasWriter || HasReader) && !IsSlowed;

    private bool IsSlowed => Rate is { IsUsedUp: true };

    private bool HasWriter => _writers.Count > 0 && window.HasRoom;

    private bool HasReader => _readers.Count > 0 && replies.AdmitsNext;

    /// <summary>Asks whether the session being served may get a large reply. It must not pass others.</summary>
    public bool TryAdmit(ClientSession session) =>
        _source == _readers ? replies.TryAdmit(session) : replies.HasAdmitted(session);

    /// <summary>A turn begins.</summary>
    public void BeginTurn(long nowMs)
    {
        Spent = 0;
        Rate?.BeginTurn(nowMs);
        Release(_nextTurn);
    }

    /// <summary>Something was done for a session.</summary>
    public void Spend(long cost) => Spent += cost;

    /// <summary>A request was answered, or is under way. The last one that the rate allows ends the slice.</summary>
    public void Count(OpCode op)
    {
        if (Rate is { } rate && op != OpCode.Ping)
        {
            rate.Take();
            _sliceEnd = rate.IsUsedUp ? Math.Min(_sliceEnd, Spent) : _sliceEnd;
        }
    }

    /// <summary>Gives the rest of the turn to a session that need not wait, see <see cref="IsIdle"/>.</summary>
    public void BeginSlice() => (_source, _sliceEnd) = (null, turnCost);

    /// <summary>A session has to wait.</summary>
    public void Park(ClientSession session, Wait wait)
    {
        session.Wait = wait;
        (wait switch
        {
            Wait.Round => _round,
            Wait.NextTurn => _nextTurn,
            Wait.WriteWindow => _writers,
            Wait.ReplyBudget => _readers,
            Wait.Log => _retries,
            _ => null,
        })?.AddLast(session.Place);
    }

    /// <summary>Something has happened in the group. Sessions that wait for the log try again.</summary>
    public void Retry() => Release(_retries);

    /// <summary>Serves waiting sessions until the turn is used up, or none can go on.</summary>
    public void Serve(Action<ClientSession> serve)
    {
        while (Spent < turnCost && HasWork)
        {
            // The queues take turns, so that none of them can starve another.
            _source = (_visits++ % 3) switch
            {
                0 when _round.Count > 0 => _round,
                1 when HasWriter => _writers,
                2 when HasReader => _readers,
                _ => null,
            };
            if (_source is not null)
            {
                Visit(_source, serve);
            }
        }
    }

    private void Visit(LinkedList<ClientSession> queue, Action<ClientSession> serve)
    {
        ClientSession session = queue.First!.Value;
        queue.RemoveFirst();
        Spent += Cost.Visit;
        bool isAlone = queue.Count == 0 && !HasWork;
        long credit = isAlone ? Math.Max(_quantum, turnCost - Spent) : _quantum - session.Debt;
        if (credit <= 0)
        {
            session.Debt = -credit;
            queue.AddLast(session.Place);
            return;
        }

        (_sliceEnd, session.Wait) = (Spent + credit, Wait.None);
        serve(session);
        session.Debt = Math.Max(0, Spent - _sliceEnd);
    }

    private void Release(LinkedList<ClientSession> queue)
    {
        while (queue.First is { Value: var session })
        {
            queue.RemoveFirst();
            Park(session, Wait.Round);
        }
    }
}
