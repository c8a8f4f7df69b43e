using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// Decides what a silo does with one of its members, and what it reports about it. The host does the work, and tells
/// how it went. A keeper lives as long as the silo's process, so a restart gives a failed member another try.
/// </summary>
/// <param name="id">The member's id.</param>
/// <param name="healAfterMs">A member that cannot start for so long has failed.</param>
internal sealed class MemberKeeper(int id, long healAfterMs)
{
    private const int RetryMs = 2000;

    private string? _prepared;
    private (MemberCondition State, string Text)? _fault;
    private long? _failingSinceMs;
    private long _nextTryMs = long.MinValue;

    /// <summary>Bugs to plant; for tests only.</summary>
    public GridFaults Faults { get; init; }

    /// <summary>Why the member does not run; null if nothing went wrong.</summary>
    public string? Fault => _fault?.Text;

    /// <summary>The voters that the member's data begin with; nobody if it waits until it is added.</summary>
    public ReplicaId[] FirstVoters(Space space) =>
        id <= space.Size ? [.. Enumerable.Range(1, space.Size).Select(static one => new ReplicaId((byte)one))] : [];

    /// <summary>What to do for a member that does not run.</summary>
    public MemberStep NextStep(SpaceMember member, long nowMs) =>
        _fault?.State is MemberCondition.Failed or MemberCondition.Lost || nowMs < _nextTryMs ? MemberStep.Wait
        : member.Incarnation is not null ? MemberStep.Start
        : _prepared is null ? MemberStep.Prepare
        : MemberStep.Wait;

    /// <summary>Whether the member may run with the data that were found. If not, call <see cref="Lost"/>.</summary>
    /// <param name="member">The member in the catalog.</param>
    /// <param name="incarnation">That of its data directory; null if there is none.</param>
    public bool MayRunWith(SpaceMember member, string? incarnation) =>
        (incarnation is not null && incarnation == member.Incarnation)
        || (Plants.Built && Faults.HasFlag(GridFaults.RunWithAnyData));

    /// <summary>The member has a data directory of this incarnation.</summary>
    public void Prepared(string incarnation) => (_prepared, _fault, _failingSinceMs) = (incarnation, null, null);

    /// <summary>The member runs.</summary>
    public void Started() => (_fault, _failingSinceMs) = (null, null);

    /// <summary>The member's data were wiped or replaced.</summary>
    public void Lost(string text) => _fault = (MemberCondition.Lost, text);

    /// <summary>The member has stopped by itself. It stays so: after a failed sync, its files prove nothing.</summary>
    public void Halted(string text) => _fault = (MemberCondition.Failed, text);

    /// <summary>The member could not be prepared or started.</summary>
    public void CouldNotStart(string text, long nowMs)
    {
        _failingSinceMs ??= nowMs;
        _fault = (nowMs - _failingSinceMs >= healAfterMs ? MemberCondition.Failed : MemberCondition.Stopped, text);
        _nextTryMs = nowMs + RetryMs;
    }

    /// <summary>The report on a member that does not run.</summary>
    public MemberStatus Report(Space space) => _fault is var (state, text)
        ? new MemberStatus(space.Id, id, state, Fault: text)
        : new MemberStatus(space.Id, id, MemberCondition.Prepared, _prepared);

    /// <summary>In a turn of the replica: makes a group that it leads follow the catalog, and reports.</summary>
    public MemberStatus Steer(Replica replica, Space space)
    {
        // A silo sends clients to a member only after this has run once.
        if (replica.Machine.ReadRules is { About.Length: 0 } rules)
        {
            replica.Machine.ReadRules = rules with { About = $"namespace {space.Name} {space.Identity:x}\n" };
        }

        replica.LimitRequests(space.Rate ?? 0);
        bool leads = replica.Raft.Role == RaftRole.Leader;
        if (leads && replica.CanServe && MemberList.NextChange(space, replica.Machine.Ensemble) is { } change)
        {
            replica.ChangeMembers(change);
        }

        MemberCondition state = !replica.CanServe ? MemberCondition.Waiting
            : leads ? MemberCondition.Leader
            : MemberCondition.Follower;
        return new MemberStatus(space.Id, id, state, Group: GroupReport.Of(replica, space, Faults));
    }
}

/// <summary>What a silo does for a member that does not run.</summary>
internal enum MemberStep
{
    /// <summary>Nothing for now.</summary>
    Wait,

    /// <summary>It makes the data directory, or opens the one that is there, to learn its incarnation.</summary>
    Prepare,

    /// <summary>It starts the replica.</summary>
    Start,
}
