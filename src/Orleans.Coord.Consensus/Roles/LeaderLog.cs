namespace Orleans.Coord.Consensus;

/// <summary>
/// Appends to a leader's log: commands, and changes of the membership (Raft paper, section 6), of which only one can be
/// under way.
/// </summary>
internal sealed class LeaderLog(RaftCore core, LeaderTransfer transfer)
{
    // What an entry takes in memory besides its payload.
    private const int EntryBytes = 64;
    private const int Marks = 64;

    // A few entries that are not durable here, each with the sum of all bytes up to it. They show how much is durable,
    // without a record for every entry.
    private readonly List<(LogIndex Index, long Bytes)> _marks = [];
    private long _appendedBytes;
    private long _durableBytes;
    private long _uncommittedBytes;

    /// <summary>See <see cref="RaftNode.IsDiskBehind"/>.</summary>
    public bool IsDiskBehind
    {
        get
        {
            while (_marks.Count > 0 && _marks[0].Index <= core.Log.Stable)
            {
                _durableBytes = _marks[0].Bytes;
                _marks.RemoveAt(0);
            }

            return _appendedBytes - _durableBytes > core.Options.MaxUnsyncedBytes;
        }
    }

    /// <summary>See <see cref="RaftNode.Propose"/>.</summary>
    public ProposeResult Propose(ReadOnlyMemory<byte> payload)
    {
        ProposeStatus status = Judge(payload.Length);
        return status == ProposeStatus.Accepted
            ? new ProposeResult(status, Append(EntryKind.Command, payload), core.Term, core.Id)
            : Refused(status);
    }

    /// <summary>See <see cref="RaftNode.ProposeConfiguration"/>.</summary>
    public ProposeResult ProposeConfiguration(QuorumConfig target)
    {
        ProposeStatus status = Judge(0);
        if (status != ProposeStatus.Accepted)
        {
            return Refused(status);
        }

        QuorumConfig current = core.Configuration;
        Invariant.Check(!target.IsJoint && target.Voters.Length > 0);
        if (current.IsJoint || core.Configurations.CurrentIndex > core.Log.Commit || !core.HasCommittedInTerm)
        {
            return Refused(ProposeStatus.ChangeInFlight);
        }

        bool direct = current.HasSameVoters(target) || (Plants.Built && core.Has(RaftFaults.SkipJoint));
        LogIndex index = AppendConfiguration(direct ? target : current.EnterJoint(target));
        return new ProposeResult(ProposeStatus.Accepted, index, core.Term, core.Id);
    }

    /// <summary>This member leads from now on. Its first entry is empty, and commits all that came before.</summary>
    public void BeginTerm()
    {
        _marks.Clear();
        (_appendedBytes, _durableBytes, _uncommittedBytes) = (0, 0, 0);
        Append(EntryKind.NoOp, default);
    }

    /// <summary>The entries from one to the other are about to be committed.</summary>
    public void Commit(LogIndex first, LogIndex last)
    {
        RaftLog log = core.Log;
        for (LogIndex i = first; i <= last; i = i.Next)
        {
            _uncommittedBytes -= log.Window(i, i)[0].Payload.Length;
        }

        Invariant.Check(_uncommittedBytes >= 0);
    }

    /// <summary>A joint configuration is committed: its new voters alone decide from the next entry on.</summary>
    public void LeaveJoint()
    {
        LogIndex index = AppendConfiguration(core.Configuration.LeaveJoint());
        Invariant.Check(index > core.Log.Commit);
    }

    private ProposeStatus Judge(int bytes)
    {
        if (!core.Leads)
        {
            return ProposeStatus.NotLeader;
        }

        if (transfer.Target != ReplicaId.None)
        {
            return ProposeStatus.Transferring;
        }

        bool tooMuch = _uncommittedBytes > 0 && _uncommittedBytes + bytes > core.Options.MaxUncommittedBytes;
        return tooMuch || IsDiskBehind ? ProposeStatus.TooMuchInFlight : ProposeStatus.Accepted;
    }

    private ProposeResult Refused(ProposeStatus status)
    {
        Invariant.Check(status != ProposeStatus.Accepted);
        ReplicaId hint = status == ProposeStatus.Transferring ? transfer.Target : core.Leader;
        return new ProposeResult(status, default, default, hint);
    }

    private LogIndex Append(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        Invariant.Check(core.Leads);
        LogIndex index = core.Log.LastIndex.Next;
        core.Log.Append(new Entry(index, core.Term, kind, payload));
        _uncommittedBytes += payload.Length;
        _appendedBytes += EntryBytes + payload.Length;
        long marked = _marks.Count > 0 ? _marks[^1].Bytes : _durableBytes;
        if (_appendedBytes - marked >= core.Options.MaxUnsyncedBytes / Marks)
        {
            _marks.Add((index, _appendedBytes));
        }

        return index;
    }

    private LogIndex AppendConfiguration(QuorumConfig config)
    {
        LogIndex index = Append(EntryKind.Configuration, config.Encode());
        core.UseConfiguration(index, config);
        transfer.Reconfigured();
        return index;
    }
}
