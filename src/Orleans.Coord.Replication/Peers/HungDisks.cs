using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Notices a disk that finishes no write while its process lives. Such a member answers heartbeats, and the others
/// commit without it, so nothing else shows that the group has no spare voter. The member tells the others, for their
/// health checks, and gives up its leadership.
/// </summary>
internal sealed class HungDisks(ReplicaOptions options, RaftNode raft, ReplicaTime clock, PeerLinks links)
{
    private const int ReportEveryMs = 500;
    private const int ReportValidMs = 3000;

    // The leader refuses writes during an attempt to hand over. The pause between two attempts lets them pass.
    private const int ElectionTimeoutsBetweenAttempts = 3;

    private readonly Dictionary<ReplicaId, long> _reportedUntilRanMs = [];
    private long _issued;
    private long _persisted;
    private long _waitingSinceRanMs;
    private long _nextReportRanMs;
    private long _nextHandOverRanMs;

    /// <summary>Whether this member's disk has finished no write for seconds, although one waits.</summary>
    public bool IsOwnHung => _issued > _persisted && clock.RanMs - _waitingSinceRanMs >= Lag.FrozenMs;

    /// <summary>Whether another member has lately reported that its disk hangs.</summary>
    public bool IsHung(ReplicaId member) => clock.RanMs < _reportedUntilRanMs.GetValueOrDefault(member);

    /// <summary>The log was given a write.</summary>
    public void Issued(long token)
    {
        _waitingSinceRanMs = _issued > _persisted ? _waitingSinceRanMs : clock.RanMs;
        _issued = token;
    }

    /// <summary>All writes up to this one are durable.</summary>
    public void Persisted(long token)
    {
        if (token > _persisted)
        {
            (_persisted, _waitingSinceRanMs) = (token, clock.RanMs);
        }
    }

    /// <summary>See <see cref="EnvelopeKind.DiskHung"/>.</summary>
    public void TakeReport(ReplicaId from) => _reportedUntilRanMs[from] = clock.RanMs + ReportValidMs;

    /// <summary>Time has passed in a group of several members.</summary>
    public void Tick(MembershipSteering membership)
    {
        if (!IsOwnHung)
        {
            return;
        }

        if (clock.RanMs >= _nextReportRanMs)
        {
            _nextReportRanMs = clock.RanMs + ReportEveryMs;
            links.Begin(EnvelopeKind.DiskHung);
            links.SendToOthers(raft.Configuration.Voters);
            links.SendToOthers(raft.Configuration.Learners);
        }

        if (raft.Leads() && clock.RanMs >= _nextHandOverRanMs && CanOthersElect(raft.Configuration.Voters)
            && (!raft.Configuration.IsJoint || CanOthersElect(raft.Configuration.Outgoing)))
        {
            _nextHandOverRanMs =
                clock.RanMs + ((long)ElectionTimeoutsBetweenAttempts * options.Raft.ElectionTicks * options.TickMs);
            membership.HandOver(HasWorkingDisk);
        }
    }

    // This member cannot store a vote. If the election needed it, the group would lose its reads and sessions too.
    private bool CanOthersElect(ReadOnlySpan<ReplicaId> voters)
    {
        int working = 0;
        foreach (ReplicaId voter in voters)
        {
            working += HasWorkingDisk(voter) ? 1 : 0;
        }

        return working > voters.Length / 2;
    }

    private bool HasWorkingDisk(ReplicaId member) =>
        member != options.Id && raft.IsCaughtUp(member) && raft.MatchOf(member) > raft.Log.Stable && !IsHung(member);
}
