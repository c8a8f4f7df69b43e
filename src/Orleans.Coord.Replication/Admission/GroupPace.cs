using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>
/// Tells the <see cref="WriteWindow"/> when a member that has clients cannot follow. A majority can commit faster than
/// the slowest member applies, and that member's clients would wait for its whole backlog. A member is behind if it
/// lacks <see cref="CoordLimits.MaxLeadBytes"/> of the log. It is also behind if it says that it is overloaded: only it
/// knows how many watchers it must tell of each entry. Reports only delay writes, so a lost or wrong one does no other
/// harm.
/// </summary>
internal sealed class GroupPace(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    ReplicaCounters counters, Lag lag)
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

    // With this cost, the window's floor lets one write pass in about a second.
    private const long MostEntryCost = Cost.LoggedByte * CoordLimits.LeastWriteRate;

    // The entries with which the newest steps ended, in a ring.
    private readonly long[] _ends = new long[StepsOfDisk + 1];
    private readonly Dictionary<ReplicaId, Member> _members = [];
    private readonly int _stepBytes = options.MaxLeadBytes / StepsOfLead;
    private long _steps;
    private long _bytes;
    private long _catchingUpUntilRanMs;
    private (long Cost, long UntilMs) _overload = (0, long.MinValue);
    private (long Index, long Steps, bool IsOfDisk, long AtMs) _told = (NeedsNothing, 0, false, 0);

    /// <summary>Whether a member is too far behind.</summary>
    public bool IsAhead { get; private set; }

    /// <summary>Whether a member is behind because of what the entries cost there.</summary>
    public bool IsOverloaded => IsAhead && EntryCost > 0;

    /// <summary>
    /// What an entry costs a member that has been overloaded within the last second; otherwise 0. Each write counts
    /// for at least this. So a flood that goes on cannot fill a whole window again as soon as the member recovers.
    /// </summary>
    public long EntryCost => clock.Now.MonotonicMs < _overload.UntilMs ? _overload.Cost : 0;

    /// <summary>This member has applied an entry, or a piece of a snapshot. All members count alike.</summary>
    public void Applied(int bytes, long work)
    {
        for (_bytes += Math.Max(bytes, work / WorkPerByte); _bytes >= _stepBytes; _bytes -= _stepBytes)
        {
            _ends[++_steps % _ends.Length] = tree.Machine.LastApplied;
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
            member.UntilMs = isBehind ? member.UntilMs : clock.Now.MonotonicMs + SilenceMs;
            IsAhead |= isBehind && clock.Now.MonotonicMs < member.UntilMs;
        }

        counters.Slowdowns += IsAhead && !wasAhead ? 1 : 0;
    }

    /// <summary>Tells all members, this one too, how far this one has come, if that is news.</summary>
    /// <param name="links">The ways to the others.</param>
    /// <param name="hasClients">Whether anybody waits for this member.</param>
    /// <param name="overload">See <see cref="CommittedEntries.Overload"/>.</param>
    public void Report(PeerLinks links, bool hasClients, long overload)
    {
        bool serves = hasClients && status.CanServe;
        if (serves && overload > 0)
        {
            if (_told.Index >= 0 || clock.Now.MonotonicMs - _told.AtMs >= SilenceMs / 4)
            {
                Tell(links, -overload, isOfDisk: false);
            }

            return;
        }

        bool counts = !status.IsAlone && (KeepsCatchingUp() || serves);
        long index = counts ? tree.Machine.LastApplied : NeedsNothing;
        long stable = raft.Log.Stable.Value;
        if (index == NeedsNothing || stable >= EndOf(StepsOfDisk))
        {
            if (_told.IsOfDisk || _told.Index < 0 || IsNews(index))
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
        if (lag.FarMs > (status.CanServe ? MostIdleLagMs : CoordLimits.MaxLagMs))
        {
            _catchingUpUntilRanMs = clock.RanMs + CaughtUpMs;
        }

        return clock.RanMs < _catchingUpUntilRanMs;
    }

    private void Note(ReplicaId id, long applied)
    {
        Member member = _members.GetValueOrDefault(id) ?? (_members[id] = new Member());
        (member.Applied, member.UntilMs) = (applied, clock.Now.MonotonicMs + SilenceMs);
        if (applied < 0)
        {
            _overload = (-Math.Max(applied, -MostEntryCost), member.UntilMs);
        }
    }

    // A member that has just started has missed the earlier reports. So one also goes now and then.
    private bool IsNews(long index) => _told.Index == NeedsNothing
        ? index != NeedsNothing
        : _steps > _told.Steps || (index != _told.Index && clock.Now.MonotonicMs - _told.AtMs >= SilenceMs);

    private void Tell(PeerLinks links, long index, bool isOfDisk)
    {
        _told = (index, _steps, isOfDisk, clock.Now.MonotonicMs);
        // This member's own clients can outrun its disk or overload it, but it is never ahead of its own tree.
        Note(options.Id, isOfDisk || index < 0 ? index : NeedsNothing);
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
