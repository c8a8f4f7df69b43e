namespace Orleans.Coord.Replication;

/// <summary>
/// The budget for replies, as a turn sees it. It adds what no <see cref="ClientAccount"/> counts: the output of the
/// running turn, and the replies that are being built in slices. Reads may fill half of the budget. The other half is
/// for what entries send, which is events and the answers to writes. If that is full too, entries wait.
/// </summary>
internal sealed class ReplyRoom(ClientBudgets budgets)
{
    private const int SweepMs = 100;

    private long _turnBytes;
    private long _unfinishedBytes;

    // The one session that may finish its reply although the budget is short.
    private ClientSession? _admitted;

    private long _sweptMs;
    private long _entriesWaitedMs;

    /// <summary>Whether large reads must wait.</summary>
    public bool IsShort => Bytes >= budgets.Replies.Limit / 2;

    /// <summary>Whether entries must wait.</summary>
    public bool IsFull => Bytes >= budgets.Replies.Limit;

    /// <summary>
    /// Whether the next large read may go on. If mostly unfinished replies take the room, no client can free it. So
    /// they finish one at a time.
    /// </summary>
    public bool AdmitsNext => !IsShort || (_admitted is null && _unfinishedBytes > Bytes / 4 * 3);

    /// <summary>Whether <see cref="Tick"/> may have to close connections.</summary>
    public bool WantsTick => budgets.Replies.IsShort || budgets.Requests.IsShort;

    private long Bytes => budgets.Replies.Bytes + _turnBytes;

    /// <summary>Lets a large read go on, if <see cref="AdmitsNext"/>.</summary>
    public bool TryAdmit(ClientSession session)
    {
        if (IsShort && AdmitsNext)
        {
            _admitted = session;
        }

        return !IsShort || HasAdmitted(session);
    }

    /// <summary>Whether a session may finish its present reply in any case.</summary>
    public bool HasAdmitted(ClientSession session) => _admitted == session;

    /// <summary>The turn has appended so many bytes to a connection's output.</summary>
    public void Wrote(int bytes) => _turnBytes += bytes;

    /// <summary>Notes what a session's unfinished reply holds; 0 once it is finished or dropped.</summary>
    public void Hold(ClientSession session, int bytes)
    {
        if (bytes != session.UnfinishedBytes)
        {
            _unfinishedBytes += bytes - session.UnfinishedBytes;
            budgets.Replies.Add(bytes - session.UnfinishedBytes);
            session.UnfinishedBytes = bytes;
        }

        _admitted = bytes == 0 && HasAdmitted(session) ? null : _admitted;
    }

    /// <summary>The turn ends. Its output goes to the connections, whose accounts count it.</summary>
    public void EndTurn() => _turnBytes = 0;

    /// <summary>
    /// Closes connections that keep a budget short. One client after the other could hold up the entries for as long
    /// as each is allowed. So once entries have waited that long in all, no client gets time until they are applied.
    /// </summary>
    /// <param name="nowMs">The time that this process has run. Its own pauses are no client's fault.</param>
    /// <param name="hasEntries">Whether committed entries are not applied yet.</param>
    public void Tick(long nowMs, bool hasEntries)
    {
        bool entriesWait = hasEntries && IsFull;
        if (entriesWait || nowMs - _sweptMs >= SweepMs)
        {
            long waitedMs = entriesWait ? Math.Min(SweepMs, nowMs - _sweptMs) : 0;
            (_sweptMs, _entriesWaitedMs) = (nowMs, hasEntries ? _entriesWaitedMs + waitedMs : 0);
            budgets.Sweep(nowMs, isUrgent: entriesWait && _entriesWaitedMs >= budgets.PatienceMs);
        }
    }
}
