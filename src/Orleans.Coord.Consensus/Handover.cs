namespace Orleans.Coord.Consensus;

/// <summary>
/// Remembers what the host has already received, so that each <see cref="Ready"/> contains only what is new.
/// </summary>
internal sealed class Handover(RaftCore core, PersistQueue writes, ReadConfirmations confirmations, HardState saved)
{
    private Term _savedTerm = saved.Term;
    private ReplicaId _savedVote = saved.Vote;
    private LogIndex _savedCommit;
    private int _quietTicks;
    private LogIndex _delivered = core.Snapshot.Index;
    private bool _restarts = !core.FitsStore;
    private SoftState _softState;

    /// <summary>The newest entry that the host was told to apply, or that its state machine was loaded with.</summary>
    public LogIndex Delivered => _delivered;

    // A member knows after a restart only what it has stored. Without the commit index, it would let a leader with an
    // old copy of its data replace the last writes unnoticed. A member that is alone has no such leader.
    private bool IsCommitDue => _quietTicks >= core.Options.ElectionTicks && core.Log.Commit > _savedCommit
        && core.Log.Commit > saved.Commit && core.Log.Stable == core.Log.LastIndex && core.Tracker.Peers.Count > 0;

    /// <summary>Time has passed.</summary>
    public void Tick(int ticks) =>
        _quietTicks = (int)Math.Min((long)_quietTicks + ticks, core.Options.ElectionTicks);

    /// <summary>The log restarts after the newest snapshot, from which the host loads its state machine.</summary>
    public void Restart()
    {
        _delivered = core.Snapshot.Index;
        _restarts = true;
    }

    /// <summary>Tells the store to begin a new log; null if the log continues.</summary>
    public LogReset? TakeReset()
    {
        if (!_restarts)
        {
            return null;
        }

        SnapshotMetadata snapshot = core.Snapshot;
        Invariant.Check(core.Log.BaseIndex == snapshot.Index);
        _restarts = false;
        return new LogReset(snapshot.Index, snapshot.Term, writes.Issue(snapshot.Index));
    }

    /// <summary>
    /// Takes term and vote whenever they have changed. The commit index is stored together with entries, or after an
    /// election time-out without any. It never points to an entry of the same write. So after a crash, it is never
    /// beyond the log. A round of reads may wait for a write too, and then gets one without changes.
    /// </summary>
    public HardState? TakeHardState(ReadOnlySpan<Entry> entries)
    {
        LogIndex commit = entries.IsEmpty ? core.Log.Commit : LogIndex.Min(core.Log.Commit, entries[0].Index - 1);
        _quietTicks = entries.IsEmpty ? _quietTicks : 0;
        bool changed = core.Term != _savedTerm || core.Vote != _savedVote || IsCommitDue
            || (confirmations.IsDue && entries.IsEmpty);
        if (!changed && (entries.IsEmpty || commit <= _savedCommit))
        {
            return null;
        }

        Invariant.Check(core.Term >= _savedTerm);
        Invariant.Check(commit <= core.Log.HandedOut);
        _savedTerm = core.Term;
        _savedVote = core.Vote;
        _savedCommit = commit;
        return new HardState(core.Term, core.Vote, commit);
    }

    /// <summary>Returns the number of the write for what was just taken; 0 if there is nothing to write.</summary>
    public long TakeToken(bool hasWrite)
    {
        if (!hasWrite)
        {
            return 0;
        }

        long token = writes.Issue(core.Log.HandedOut);
        confirmations.Issued(token);
        return token;
    }

    /// <summary>Takes the entries that have been committed since the last call.</summary>
    public IndexRange TakeCommitted()
    {
        Invariant.Check(_delivered <= core.Log.Commit);
        var range = new IndexRange(_delivered.Next, core.Log.Commit);
        _delivered = core.Log.Commit;
        return range;
    }

    /// <summary>Role, leader and term, if any of them has changed.</summary>
    public SoftState? TakeSoftState()
    {
        var current = new SoftState(core.Role, core.Leader, core.Term);
        if (current == _softState)
        {
            return null;
        }

        _softState = current;
        return current;
    }
}
