using System.Runtime.InteropServices;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Flow control for writes that many clients of other members watch. Such a write borrows its events from this member's
/// credit, and returns them when those members have applied it. They report their crowds and their progress
/// (<see cref="CreditReports"/>). Credits only delay writes, so a lost or wrong report does no other harm.
/// </summary>
internal sealed class WriteCredits(ReplicaCore core, ClientTable table, PeerLinks links)
{
    /// <summary>A write needs no credit if more than this many like it would fit.</summary>
    public const int ManyWrites = 256;

    // A member that is slow or gone must not stop a writer. So loans and reports expire.
    private const int LoanMs = 200;
    private const int ReportMs = 1000;

    // After it has borrowed, a write may be refused, or wait in another line. It must not hold up others for long.
    private const int UnusedMs = 50;

    // The largest write leaves this part of the credit to smaller ones.
    private const int SparePart = 4;
    private const long Unknown = long.MaxValue;

    private readonly Dictionary<(long Session, long Position), Loan> _loans = [];
    private readonly Dictionary<ReplicaId, Member> _members = [];
    private readonly WatchCrowds _crowds = new();
    private bool _haveCrowdsChanged;
    private int _lent;

    // All of the leader's own entries share one loan.
    private Loan _leadersLoan;

    // The newest entry with a loan, and the newest one that the other members were asked about.
    private long _newest;
    private long _asked;

    /// <summary>The sessions that wait for credit.</summary>
    public WriteLine Line { get; } = new();

    /// <summary>This member's reports to the others.</summary>
    public CreditReports Reports { get; } = new(core, table, links);

    /// <summary>Whether a write or a report may be waiting for time to pass.</summary>
    public bool WantsTick => _lent > Spare || Reports.WantsTick;

    private int Credit => core.Options.CreditEvents;

    private int Spare => Credit / SparePart;

    /// <summary>The credit that the end of a session needs; usually 0.</summary>
    public int EventsOfEnd(long sessionId) => Needed(
        _crowds.EventsOfEnd(core.Machine, sessionId, Credit),
        core.Machine.Watches.Crowds.EventsOfEnd(core.Machine, sessionId, Credit));

    /// <summary>The credit that one of the leader's own writes needs; usually 0.</summary>
    public int EventsOf(OpCode op, ReadOnlySpan<byte> body) => Needed(
        _crowds.EventsOf(core.Machine, op, body, Credit),
        core.Machine.Watches.Crowds.EventsOf(core.Machine, op, body, Credit));

    /// <summary>
    /// Returns false if one of the leader's own entries must wait for a later tick. These entries have a separate
    /// credit, which clients cannot use up. If they have waited for too long, they go without it.
    /// </summary>
    /// <param name="events">The credit that the entry needs.</param>
    /// <param name="sinceMs">When the caller's line of entries was last empty.</param>
    public bool TryBorrowForLeader(int events, long sinceMs)
    {
        long nowMs = core.Now.MonotonicMs;
        if (_leadersLoan.Events + events > Credit)
        {
            return nowMs - sinceMs >= CoordLimits.MaxCreditDelayMs;
        }

        _leadersLoan = events == 0 ? _leadersLoan : new Loan(_leadersLoan.Events + events, Unknown, nowMs + LoanMs);
        return true;
    }

    /// <summary>Returns false if a session's next write must wait. The caller asks again in every turn.</summary>
    public bool TryBorrow(ClientSession session, OpCode op, ReadOnlySpan<byte> body)
    {
        ref int events = ref session.NextWrite.Events;
        events = events > 0 ? events : Estimate(session, op, body);
        if (events == 0)
        {
            return true;
        }

        // A refused write leaves its position to the next one.
        Repay((session.Id, session.LastPosition + 1));
        if (!Line.TryPass(session, events, _lent + events <= Credit))
        {
            return false;
        }

        _loans.Add((session.Id, session.LastPosition + 1), new Loan(events, Unknown, core.Now.MonotonicMs + LoanMs));
        (_lent, events) = (_lent + events, 0);
        return true;
    }

    /// <summary>This member has applied a write, which has cost it so many events.</summary>
    public void Applied(in Command write, long events)
    {
        Reports.Applied(write, events);
        if (_lent > 0 && _loans.TryGetValue((write.SessionId, write.Position), out Loan loan))
        {
            _loans[(write.SessionId, write.Position)] = LoanUntil(core.Machine.LastApplied, loan.Events);
        }
    }

    /// <summary>Ends the loans that are due, and follows the reports.</summary>
    public void Settle()
    {
        if (_members.Count == 0 && _lent == 0 && _leadersLoan.Events == 0)
        {
            return;
        }

        long applied = core.Machine.LastApplied;
        foreach ((ReplicaId id, Member member) in _members)
        {
            bool counts = core.Now.MonotonicMs < Math.Min(member.FollowsUntilMs, member.WatchesUntilMs)
                && links.FeatureLevelOf(id) > 0;
            applied = counts ? Math.Min(applied, member.Applied) : applied;
            _haveCrowdsChanged |= counts != member.Counts;
            member.Counts = counts;
        }

        foreach (((long, long) write, Loan loan) in _loans)
        {
            if (IsDue(loan, applied) || IsUnused(write, loan))
            {
                Repay(write);
            }
        }

        _leadersLoan = _leadersLoan.Zxid == Unknown ? LoanUntil(core.Raft.Log.LastIndex.Value, _leadersLoan.Events)
            : IsDue(_leadersLoan, applied) ? default : _leadersLoan;
        if (_haveCrowdsChanged)
        {
            _haveCrowdsChanged = false;
            _crowds.ReadFrom(_members.Values.Where(static one => one.Counts).Select(static one => one.Crowds));
        }
    }

    /// <summary>Sends the reports. If credit is short, asks the other members for their progress.</summary>
    public void EndTurn()
    {
        Reports.EndTurn();
        if (_lent + _leadersLoan.Events > Spare && _newest > _asked)
        {
            _asked = _newest;
            links.Begin(EnvelopeKind.CreditRequest).WriteLong(_asked);
            links.SendToLinked();
        }
    }

    /// <summary>Takes an envelope of the kind <see cref="EnvelopeKind.Credit"/>.</summary>
    public void TakeProgress(ReplicaId from, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        long applied = reader.ReadLong();
        Member member = MemberOf(from);
        if (applied != member.Applied || applied >= _asked)
        {
            (member.Applied, member.FollowsUntilMs) = (applied, core.Now.MonotonicMs + ReportMs);
        }

        while (reader.Rest.Length >= sizeof(long) + sizeof(int))
        {
            (long id, int events) = (reader.ReadLong(), reader.ReadInt());
            if (table.TryGet(id, out ClientSession? session))
            {
                member.WatchesUntilMs = core.Now.MonotonicMs + ReportMs;
                if (events >= ReportedEvents(session))
                {
                    session.NextWrite.Reported = (Math.Min(events, Credit), core.Now.MonotonicMs);
                }
            }
        }
    }

    /// <summary>Takes an envelope of the kind <see cref="EnvelopeKind.Crowds"/>.</summary>
    public void TakeCrowds(ReplicaId from, ReadOnlySpan<byte> body)
    {
        if (!WatchCrowds.IsValidLength(body.Length))
        {
            links.Blame(from, "it sent a malformed list of watched paths");
            return;
        }

        Member member = MemberOf(from);
        member.WatchesUntilMs = core.Now.MonotonicMs + ReportMs;
        if (!body.SequenceEqual(member.Crowds))
        {
            (member.Crowds, _haveCrowdsChanged) = (body.ToArray(), true);
        }
    }

    private Member MemberOf(ReplicaId id) => CollectionsMarshal.GetValueRefOrAddDefault(_members, id, out _) ??= new();

    // The weight of an ordinary write includes this member's own watchers, so it needs no credit for them.
    private int Estimate(ClientSession session, OpCode op, ReadOnlySpan<byte> body) =>
        op == OpCode.CloseSession ? EventsOfEnd(session.Id)
        : _members.Count == 0 ? 0
        : Needed(ReportedEvents(session), _crowds.EventsOf(core.Machine, op, body, Credit));

    // The larger of two estimates counts.
    private int Needed(int one, int other) => Math.Max(one, other) is int events && events * ManyWrites >= Credit
        ? Math.Min(events, Credit - Spare)
        : 0;

    // The figure falls slowly, because cheap and expensive writes may alternate.
    private int ReportedEvents(ClientSession session)
    {
        (int events, long atMs) = session.NextWrite.Reported;
        return events == 0 ? 0 : (int)(events * Math.Max(0, atMs + ReportMs - core.Now.MonotonicMs) / ReportMs);
    }

    private Loan LoanUntil(long zxid, int events)
    {
        _newest = Math.Max(_newest, zxid);
        return new Loan(events, zxid, core.Now.MonotonicMs + LoanMs);
    }

    private bool IsDue(Loan loan, long applied) => loan.Zxid <= applied || loan.EndMs <= core.Now.MonotonicMs;

    private bool IsUnused((long Session, long Position) write, Loan loan) =>
        loan.Zxid == Unknown && loan.EndMs - LoanMs + UnusedMs <= core.Now.MonotonicMs
        && !(table.TryGet(write.Session, out ClientSession? session) && session.LastPosition >= write.Position);

    private void Repay((long Session, long Position) write)
    {
        if (_loans.Remove(write, out Loan loan))
        {
            _lent -= loan.Events;
        }
    }

    private readonly record struct Loan(int Events, long Zxid, long EndMs);

    private sealed class Member
    {
        public byte[] Crowds { get; set; } = [];

        public long Applied { get; set; }

        public long FollowsUntilMs { get; set; } = long.MinValue;

        public long WatchesUntilMs { get; set; } = long.MinValue;

        // Whether loans wait for it. It must have watchers, and follow the log.
        public bool Counts { get; set; }
    }
}
