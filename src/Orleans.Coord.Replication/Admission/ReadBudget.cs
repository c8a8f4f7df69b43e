namespace Orleans.Coord.Replication;

/// <summary>
/// Limits how much of a turn requests may take, so that nobody waits long for another client's requests. Work is
/// counted in units of about a nanosecond on an ordinary machine. A session that has used its share continues in the
/// next turn. A session that comes into a turn that is used up still gets a little.
/// </summary>
internal sealed class ReadBudget(long turnWork)
{
    /// <summary>
    /// The length of one turn, about 2 ms. It is short, because a write in a group waits for six turns or more.
    /// </summary>
    public const long DefaultTurnWork = 2_000_000;

    /// <summary>What it costs to receive a request that waits for the leader, or for an earlier request.</summary>
    public const long CostOfWaiting = 1_000;

    /// <summary>What it costs to find out that a request still has to wait.</summary>
    public const long CostOfRetry = 200;

    /// <summary>From this weight on, in znodes, a read is large. Examples: a reply of 64 KiB, 128 children.</summary>
    public const int LargeReadWeight = 16;

    // What a session still gets in a turn that others have used up.
    private const int FreshPart = 10;

    // How long a turn may become because sessions come into it that it has no time for.
    private const int CrowdedTurns = 2;

    // What all sessions that waited for their next turn still get together in such a turn, and what those get that
    // waited for something else.
    private const int ReadyPart = 2;
    private const int ResumedPart = 4;

    // What the reads between two writes of a session may take. They must be answered before the second one is applied.
    private const int MustTurns = 12;

    // The longest slice. A multiRead gets it, because it shows one moment only if it ends in its first slice.
    private const int LongTurns = 4;

    private const int LargeReplyBytes = 64 << 10;

    private readonly long _freshWork = turnWork / FreshPart;
    private ClientSession? _served;
    private long _spent;
    private long _sliceEnd;
    private long _sliceStart;
    private long _must;

    // The work for reads between two writes that have grown since they were weighed. It adds up over the turns, as
    // long as reads between two writes fill each of them.
    private long _grown;

    private long _modestEnd;
    private long _readyEnd;
    private long _resumedEnd;

    /// <summary>What was done in this turn.</summary>
    public long Spent => _spent;

    /// <summary>Whether this turn is used up.</summary>
    public bool IsTurnSpent => _spent >= turnWork;

    /// <summary>Whether the session being served must wait for its next turn.</summary>
    public bool IsSliceSpent => _spent >= _sliceEnd;

    /// <summary>
    /// Whether so many sessions came into a turn that was used up that further ones must wait for the next turn. A
    /// little for each of thousands is much.
    /// </summary>
    public bool IsCrowded => _spent >= CrowdedTurns * turnWork;

    /// <summary>
    /// Whether this turn has time for sessions that waited for their next turn. That time begins with the first call in
    /// a turn, so newcomers cannot take all of it.
    /// </summary>
    public bool HasTimeForReady => HasTime(ref _readyEnd, ReadyPart);

    /// <summary>The same for those of them that ask for little.</summary>
    public bool HasTimeForModest => HasTime(ref _modestEnd, ResumedPart);

    /// <summary>Whether this turn has time for sessions that waited for something else.</summary>
    public bool HasTimeToResume => HasTime(ref _resumedEnd, ResumedPart);

    /// <summary>
    /// Whether reads between two writes have used up their part of this turn. Further entries then wait for the next
    /// turn, because each could bring more such reads.
    /// </summary>
    public bool IsMustSpent => _must > MustTurns * turnWork / 2;

    /// <summary>What is left of the slice.</summary>
    public long Left => Math.Max(0, _sliceEnd - _spent);

    /// <summary>What a multiRead may take before it pauses for the first time.</summary>
    public long LeftForMultiRead => ServesModest ? Left : Math.Max(Left, (LongTurns * turnWork) - _spent);

    /// <summary>A turn begins.</summary>
    public void BeginTurn()
    {
        _spent = 0;
        _sliceEnd = 0;
        _served = null;
        _grown = IsMustSpent ? _grown : 0;
        _must = 0;
        _modestEnd = 0;
        _readyEnd = 0;
        _resumedEnd = 0;
    }

    /// <summary>Whether sessions that have asked for little are being served. Each then gets only a little.</summary>
    public bool ServesModest { get; set; }

    /// <summary>Starts serving a session.</summary>
    public void BeginSlice(ClientSession session) => (_served, _sliceStart, _sliceEnd) =
        (session, _spent, Math.Max(ServesModest ? 0 : turnWork, _spent + _freshWork));

    /// <summary>Something was done for the session being served.</summary>
    public void Spend(long work)
    {
        _spent += work;
        _served?.SliceWork = _spent - _sliceStart;
    }

    /// <summary>Whether a session has asked for little in its last slice.</summary>
    public bool IsModest(ClientSession session) => session.SliceWork < _freshWork;

    /// <summary>Estimates the work of a slice that begins with a large read. The weight is in znodes.</summary>
    public long Estimate(int requestBytes, long weight) => Math.Clamp(
        CostOf(requestBytes, 0) + (weight * LargeReplyBytes / LargeReadWeight), _freshWork, LongTurns * turnWork);

    /// <summary>
    /// Records the work for a read between two writes. What other sessions have read never counts against this one.
    /// </summary>
    /// <param name="work">How much.</param>
    /// <param name="ofSession">The work for all reads between these two writes, so far.</param>
    /// <returns>Whether the session asks for too much.</returns>
    public bool IsTooMuch(long work, long ofSession)
    {
        _must += work;
        return ofSession > MustTurns * turnWork;
    }

    /// <summary>Whether reads are far from too much. They cannot wait for a slow client.</summary>
    /// <param name="weight">Their estimated weight, in znodes.</param>
    /// <param name="mostBytes">The room for their replies.</param>
    public bool FitsBetweenWrites(long weight, int mostBytes) =>
        weight * LargeReplyBytes / LargeReadWeight <= Math.Min(mostBytes, MustTurns * turnWork / 4);

    /// <summary>
    /// Judges a read between two writes, before it is answered. Its znode may have grown since the read was weighed.
    /// Hundreds of such reads would take seconds, and other clients' writes would wait behind them.
    /// </summary>
    /// <param name="weighed">Its weight when it came, in znodes.</param>
    /// <param name="weight">Its weight now.</param>
    /// <param name="growth">How much the reads between these two writes have grown together, in znodes.</param>
    /// <returns>Whether too many have grown, so that this one must not be answered.</returns>
    public bool HasGrownTooMuch(long weighed, long weight, ref long growth)
    {
        // Weights are rounded, so a single byte can add one.
        if (weight <= (2 * weighed) + 1 || (growth += weight - (2 * weighed)) < LargeReadWeight)
        {
            return false;
        }

        _grown += weight * LargeReplyBytes / LargeReadWeight;
        return _grown > 3 * MustTurns * turnWork;
    }

    /// <summary>What a single read costs. Every other byte of its path may name a znode somewhere in memory.</summary>
    public static long CostOf(int requestBytes, int replyBytes) => 600 + (8L * requestBytes) + replyBytes;

    /// <summary>What a large reply costs in addition, because the kernel must provide new memory for it.</summary>
    public static long CostOfMemory(int replyBytes) => replyBytes > LargeReplyBytes ? 3L * replyBytes : 0;

    /// <summary>What a login costs in addition. It is hashed, and all identities are encoded again.</summary>
    public static long CostOfLogin(int identityBytes) => 2000 + (3L * identityBytes);

    /// <summary>What receiving a write costs. A multi has at most one operation for every 16 bytes.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="znodes">Its weight.</param>
    public static long CostOfWrite(int bytes, int znodes) => 1500 + bytes + (150L * Math.Min(znodes - 1, bytes / 16));

    private bool HasTime(ref long end, int part)
    {
        end = end > 0 ? end : Math.Max(turnWork, _spent + (turnWork / part));
        return _spent < end;
    }
}
