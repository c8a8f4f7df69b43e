using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>
/// Keeps the group within <see cref="CoordLimits.MaxLeadBytes"/> of each member that has clients. A majority can commit
/// faster than the slowest member can follow. That member's clients would then wait for the whole backlog. The group
/// also waits for a member that cannot catch up otherwise. Reports only delay writes, so a lost or wrong one does no
/// other harm.
/// </summary>
internal sealed class GroupPace(ReplicaCore core)
{
    // The log is measured in steps, and a member reports after each one.
    private const int StepsOfLead = 8;

    // A member applies entries before its disk has them. So its clients wait for a slow disk only once Raft's window
    // is full. These steps and the lead together stay below that window.
    private const int StepsOfDisk = 12;

    // A short entry may take long, and a member may have a slower processor. So the lead is also about 35 ms of work.
    private const int WorkPerByte = 16;

    // A member that serves may get clients at any moment, so it must not fall far behind without them either.
    private const int MostIdleLagMs = 700;

    // A member that has caught up still counts for so long. Otherwise the flood would leave it behind again at once.
    private const int CaughtUpMs = 60_000;

    private const int SilenceMs = 1000;
    private const long NeedsNothing = long.MaxValue;

    // The entries with which the newest steps ended, in a ring.
    private readonly long[] _ends = new long[StepsOfDisk + 1];
    private readonly Dictionary<ReplicaId, Member> _members = [];
    private readonly int _stepBytes = core.Options.MaxLeadBytes / StepsOfLead;
    private long _steps;
    private long _bytes;
    private long _catchingUpUntilRanMs;
    private (long Index, long Steps, bool IsOfDisk, long AtMs) _told = (NeedsNothing, 0, false, 0);

    /// <summary>Whether a member is too far behind. Writes then need a <see cref="WriteAllowance"/>.</summary>
    public bool IsAhead { get; private set; }

    /// <summary>This member has applied an entry, or a piece of a snapshot. All members count alike.</summary>
    public void Applied(int bytes, long work)
    {
        for (_bytes += Math.Max(bytes, work / WorkPerByte); _bytes >= _stepBytes; _bytes -= _stepBytes)
        {
            _ends[++_steps % _ends.Length] = core.Machine.LastApplied;
        }
    }

    /// <summary>Takes an envelope of the kind <see cref="EnvelopeKind.Applied"/>.</summary>
    public void Take(ReplicaId from, ReadOnlySpan<byte> body)
    {
        if (body.Length == sizeof(long))
        {
            Note(from, new JuteReader(body).ReadLong());
        }
    }

    /// <summary>The link to a member broke, so nobody waits for it.</summary>
    public void Forget(ReplicaId member) => _members.Remove(member);

    /// <summary>Decides <see cref="IsAhead"/>. A member that is behind and stays silent no longer counts.</summary>
    public void Judge()
    {
        bool wasAhead = IsAhead;
        IsAhead = false;
        foreach (Member member in _members.Values)
        {
            bool isBehind = member.Applied < EndOf(StepsOfLead);
            member.UntilMs = isBehind ? member.UntilMs : core.Now.MonotonicMs + SilenceMs;
            IsAhead |= isBehind && core.Now.MonotonicMs < member.UntilMs;
        }

        core.Counters.Slowdowns += IsAhead && !wasAhead ? 1 : 0;
    }

    /// <summary>Tells the other members how far this one has come, if that is news.</summary>
    public void Report(PeerLinks links, bool hasClients)
    {
        if (core.IsAlone)
        {
            return;
        }

        bool isCatchingUp = KeepsCatchingUp();
        long index = (hasClients && core.CanServe) || isCatchingUp ? core.Machine.LastApplied : NeedsNothing;
        long stable = core.Raft.Log.Stable.Value;
        if (index == NeedsNothing || stable >= EndOf(StepsOfDisk))
        {
            if (_told.IsOfDisk || IsNews(index))
            {
                Tell(links, index, isOfDisk: false);
            }
        }
        else if (stable != _told.Index || !_told.IsOfDisk)
        {
            // A slow disk reports each sync, so only one that hangs is silent.
            Tell(links, stable, isOfDisk: true);
        }
    }

    private bool KeepsCatchingUp()
    {
        if (core.Lag.FarMs > (core.CanServe ? MostIdleLagMs : CoordLimits.MaxLagMs))
        {
            _catchingUpUntilRanMs = core.RanMs + CaughtUpMs;
        }

        return core.RanMs < _catchingUpUntilRanMs;
    }

    private void Note(ReplicaId id, long applied)
    {
        Member member = _members.GetValueOrDefault(id) ?? (_members[id] = new Member());
        (member.Applied, member.UntilMs) = (applied, core.Now.MonotonicMs + SilenceMs);
    }

    // A member that has just started has missed the earlier reports. So one also goes now and then.
    private bool IsNews(long index) => _told.Index == NeedsNothing
        ? index != NeedsNothing
        : _steps > _told.Steps || (index != _told.Index && core.Now.MonotonicMs - _told.AtMs >= SilenceMs);

    private void Tell(PeerLinks links, long index, bool isOfDisk)
    {
        _told = (index, _steps, isOfDisk, core.Now.MonotonicMs);
        // This member's own clients can outrun its disk, but not its tree.
        Note(core.Options.Id, isOfDisk ? index : NeedsNothing);
        links.Begin(EnvelopeKind.Applied).WriteLong(index);
        links.SendToLinked();
    }

    private long EndOf(int stepsAgo) => _steps > stepsAgo ? _ends[(_steps - stepsAgo) % _ends.Length] : 0;

    private sealed class Member
    {
        public long Applied { get; set; }

        public long UntilMs { get; set; }
    }
}
