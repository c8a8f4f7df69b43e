using System.Diagnostics;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Measures the elections of this member's group. A stopwatch runs from the old leader's last message; nothing is
/// derived from settings. The winner of an election sends its times to the others. A member that was away gets
/// everything that the others know. Only the replica's turns use it.
/// </summary>
internal sealed class ElectionWatch
{
    /// <summary>How many elections are remembered.</summary>
    public const int Most = 100;

    private readonly List<ElectionReport> _elections = [];
    private ReplicaId _leader;
    private Term _term;
    private bool _isHeard;
    private bool _isLed;
    private long _lastSign;
    private long _won;
    private LogIndex _write;
    private long _proposed;

    /// <summary>What is known about each election, oldest first.</summary>
    public IReadOnlyList<ElectionReport> Elections => [.. _elections];

    /// <summary>The newest election whose winner has measured it; null for none.</summary>
    public ElectionReport? Measured => _elections.FindLast(static one => one.Propagation is not null);

    /// <summary>A note with everything that this member knows, for one that was away.</summary>
    public ReadOnlyMemory<byte> Greeting =>
        ElectionNote.Write([.. _elections.Where(static one => one.Propagation is not null)]);

    /// <summary>
    /// Notes that a message from a member has arrived in the current turn. A former leader that comes back to vote is
    /// no sign of a leader.
    /// </summary>
    public void Heard(ReplicaId from) => _isHeard |= _isLed && from == _leader;

    /// <summary>Looks at the consensus state after a turn.</summary>
    /// <param name="raft">The consensus state after the turn.</param>
    /// <param name="now">
    /// When the turn began, in ticks of <see cref="Stopwatch"/>. Everything in the turn counts as happening then.
    /// </param>
    /// <returns>
    /// A note for the other members if there is news about this member's own election; otherwise empty.
    /// </returns>
    public ReadOnlyMemory<byte> AfterTurn(RaftNode raft, long now)
    {
        _lastSign = _isHeard ? now : _lastSign;
        (_isHeard, _isLed) = (false, raft.Leader != ReplicaId.None);
        if (raft.Leader != ReplicaId.None && (raft.Leader != _leader || raft.Term != _term))
        {
            Elected(raft, now);
        }

        if (raft.Role != RaftRole.Leader)
        {
            return default;
        }

        _lastSign = now;
        return _won != 0 && Measure(raft, now) is { } news ? ElectionNote.Write([news]) : default;
    }

    /// <summary>Takes a note from another member. Returns false if a value in it is impossible.</summary>
    public bool Take(ReadOnlySpan<byte> note)
    {
        if (ElectionNote.Read(note) is not { } told)
        {
            return false;
        }

        foreach (ElectionReport one in told)
        {
            Learn(one);
        }

        return true;
    }

    // The winner knows more than this member saw, so its report replaces this member's own.
    private void Learn(ElectionReport told)
    {
        int place = _elections.FindLastIndex(one => one.Term <= told.Term);
        if (place < 0 || _elections[place].Term < told.Term)
        {
            Remember(place + 1, told);
        }
        else if (_elections[place] is { IsOwn: false, Commit: null })
        {
            _elections[place] = told;
        }
    }

    private void Remember(int place, ElectionReport election)
    {
        _elections.Insert(place, election);
        if (_elections.Count > Most)
        {
            _elections.RemoveAt(0);
        }
    }

    private void Elected(RaftNode raft, long now)
    {
        bool isOwn = raft.Role == RaftRole.Leader;
        // The winner's note may have arrived first.
        if (_elections.TrueForAll(one => one.Term != raft.Term.Value))
        {
            Remember(_elections.FindLastIndex(one => one.Term < raft.Term.Value) + 1, new ElectionReport(
                DateTimeOffset.UtcNow, raft.Term.Value, raft.Leader.Value, _leader.Value, isOwn)
            {
                LeaderElection = _lastSign == 0 ? null : Stopwatch.GetElapsedTime(_lastSign, now),
            });
        }

        (_leader, _term, _lastSign) = (raft.Leader, raft.Term, now);
        (_won, _write, _proposed) = (isOwn ? now : 0, default, 0);
    }

    // Measures the leader's first entry, which tells the others about the new leader, and then an ordinary write.
    // Returns what is new.
    private ElectionReport? Measure(RaftNode raft, long now)
    {
        int place = _elections.FindIndex(one => one.Term == _term.Value && one.IsOwn);
        if (place < 0)
        {
            _won = 0;
            return null;
        }

        ElectionReport election = _elections[place];
        if (election.Propagation is null)
        {
            if (!raft.HasCommittedInTerm)
            {
                return null;
            }

            _write = raft.Log.LastIndex.Next;
            return _elections[place] = election with { Propagation = Stopwatch.GetElapsedTime(_won, now) };
        }

        if (_proposed == 0 && raft.Log.LastIndex >= _write)
        {
            _proposed = now;
        }

        if (_proposed == 0 || raft.Log.Commit < _write)
        {
            return null;
        }

        _won = 0;
        return _elections[place] = election with { Commit = Stopwatch.GetElapsedTime(_proposed, now) };
    }
}
