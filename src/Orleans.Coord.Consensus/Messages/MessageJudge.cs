namespace Orleans.Coord.Consensus;

/// <summary>
/// Refuses messages from other members that cannot be true. This member continues after such a message. Neither a fault
/// in another member nor somebody who impersonates one may stop it.
/// </summary>
internal sealed class MessageJudge(RaftCore core, ReadIndexQueue reads)
{
    /// <summary>See <see cref="RaftNode.WhyUntrue"/>.</summary>
    public string? WhyUntrue(Message message, long wallMs)
    {
        if (Plants.Built && core.Options.Faults != RaftFaults.None)
        {
            // A planted bug sends untrue messages, and the checkers must find it.
            return null;
        }

        long maxTerm = CoordLimits.MaxTerm + Math.Max(0, wallMs / 1000);
        return message.From == core.Id || message.From == ReplicaId.None || message.To != core.Id
                ? $"member {core.Id} got a message from {message.From} to {message.To}"
            : message.Term > core.Term && message.Term.Value > maxTerm
                ? $"its term is {message.Term}, but this member's is {core.Term}: no group has had so many elections"
            : message is TimeoutNow && message.Term.Value >= maxTerm
                ? $"it asks for an election after term {message.Term}: no group has had so many elections"
            : message.Term == core.Term ? WhyUntrueInTerm(message)
            : null;
    }

    /// <summary>See <see cref="RaftNode.Contradicts"/>.</summary>
    public LogIndex? Contradicts(Message message) => message switch
    {
        _ when message.Term < core.Term || (Plants.Built && core.Options.Faults != RaftFaults.None) => null,
        Append append => FirstContradicted(append),
        InstallSnapshot { Snapshot: var last } when last.Index <= core.Log.Commit && Differs(last.Index, last.Term) =>
            last.Index,
        _ => null,
    };

    private LogIndex? FirstContradicted(Append append)
    {
        if (append.PrevLogIndex > core.Log.Commit)
        {
            return null;
        }

        if (Differs(append.PrevLogIndex, append.PrevLogTerm))
        {
            return append.PrevLogIndex;
        }

        foreach (Entry entry in append.Entries.Span)
        {
            if (entry.Index > core.Log.Commit)
            {
                break;
            }

            if (Differs(entry.Index, entry.Term))
            {
                return entry.Index;
            }
        }

        return null;
    }

    // The terms of entries before the log's base are no longer known. But none of them is above that of the base.
    private bool Differs(LogIndex index, Term term) =>
        core.Log.TryGetTerm(LogIndex.Max(index, core.Log.BaseIndex), out Term own)
        && (index < core.Log.BaseIndex ? term > own : term != own);

    private string? WhyUntrueInTerm(Message message) => message switch
    {
        Append or Heartbeat or InstallSnapshot or TimeoutNow when core.Leads =>
            $"it claims to lead term {core.Term}, which this member leads",
        Append or Heartbeat or InstallSnapshot or TimeoutNow
            when core.Leader != ReplicaId.None && core.Leader != message.From =>
            $"it claims to lead term {core.Term}, which member {core.Leader} leads",
        AppendResponse { Success: true } response when core.Leads && response.Index > core.Log.LastIndex =>
            $"it acknowledges entry {response.Index}, but this leader's newest is {core.Log.LastIndex}",
        HeartbeatResponse response when core.Leads && response.ReadRound > reads.Round =>
            $"it answers round {response.ReadRound} of heartbeats, but this leader's newest is {reads.Round}",
        _ => null,
    };
}
