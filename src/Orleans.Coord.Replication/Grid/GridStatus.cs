using System.Text.Json.Serialization;
using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// What the silos have reported. It has no counters, so it changes only when a member or a silo does, and the planner
/// can keep it in a znode for operators.
/// </summary>
/// <param name="Silos">The silos that have answered, by ascending id.</param>
internal sealed record GridStatus(SiloReport[] Silos)
{
    /// <summary>Whether the planner has not renewed it lately, so that anything may have happened since.</summary>
    [JsonIgnore]
    public bool IsOld { get; init; }

    /// <summary>The one judgement of a namespace, which the silos' health and the command line both show.</summary>
    public NamespaceState StateOf(Space space) =>
        IsOld ? NamespaceState.Unknown
        : LeaderOf(space) is null ? NamespaceState.NoLeader
        : space.Members.Count(member => member.Role == MemberRole.Voter && Serves(space, member)) < space.Size
            ? NamespaceState.Degraded
        : space.IsMoving ? NamespaceState.Moving
        : NamespaceState.Healthy;

    /// <summary>What a namespace's leader reports about its group; null if there is no such report.</summary>
    public GroupReport? GroupOf(Space space) => LeaderOf(space) is { } leader ? Find(space, leader)!.Group : null;

    /// <summary>Whether a namespace has an id for a new member.</summary>
    public bool HasIdFor(Space space) =>
        space.FreeId is { } id && (id <= byte.MaxValue || GroupOf(space) is { IdsReturn: true });

    /// <summary>The report of a silo; null if it has not answered.</summary>
    public SiloReport? Find(int silo) => Array.Find(Silos, report => report.Id == silo);

    /// <summary>The report on a member; null if its silo has given none.</summary>
    public MemberStatus? Find(Space space, SpaceMember member) => Find(member.Silo) is { } silo
        ? Array.Find(silo.Members, report => report.Space == space.Id && report.Id == member.Id)
        : null;

    /// <summary>Whether a member has caught up and has a leader.</summary>
    public bool Serves(Space space, SpaceMember member) =>
        Find(space, member)?.State is MemberCondition.Follower or MemberCondition.Leader;

    /// <summary>The member that leads a namespace; null if none is known to.</summary>
    public SpaceMember? LeaderOf(Space space) =>
        Array.Find(space.Members, member => Find(space, member)?.State == MemberCondition.Leader);
}

/// <summary>How a namespace is. The numbers are the values of the metric <c>coord_namespace_state</c>.</summary>
internal enum NamespaceState
{
    /// <summary>All its voters serve.</summary>
    Healthy = 0,

    /// <summary>They do, and a member joins or leaves.</summary>
    Moving = 1,

    /// <summary>It has a leader, but fewer voters serve than it should have.</summary>
    Degraded = 2,

    /// <summary>It serves nobody.</summary>
    NoLeader = 3,

    /// <summary>The reports are old.</summary>
    Unknown = 4,
}

/// <summary>What a silo says about itself.</summary>
/// <param name="Id">Its id, which is that of its member of the root group.</param>
/// <param name="Zone">Silos of one zone may fail together.</param>
/// <param name="MemoryBytes">What it offers to all its members together.</param>
/// <param name="ClientPorts">Those of the default tree. Clients tell the silos of one machine apart by them.</param>
/// <param name="PortOffset">What it adds to the port of each namespace.</param>
/// <param name="Members">The members that its catalog gives it.</param>
/// <param name="OpenPorts">The ports of the namespaces that it listens for, without its offset.</param>
/// <param name="TrustsLocalUser">Whether only its own machine reaches it, and it has no logins.</param>
/// <param name="OpensPorts">Whether it listens for clients.</param>
/// <param name="Ended">The tombstones that it is done with. A stored report may lack them.</param>
/// <param name="SweptUpTo">The newest of <see cref="Catalog.Deleted"/> whose folders it has looked for.</param>
internal sealed record SiloReport(
    int Id, string Zone, long MemoryBytes, int[] ClientPorts, int PortOffset, MemberStatus[] Members, int[] OpenPorts,
    bool TrustsLocalUser = false, bool OpensPorts = true, EndReport[]? Ended = null, long SweptUpTo = 0);

/// <summary>What a silo says about one of its members.</summary>
/// <param name="Space">The namespace's id.</param>
/// <param name="Id">The member's id.</param>
/// <param name="State">What it does.</param>
/// <param name="Incarnation">That of its new data, until the catalog has recorded one.</param>
/// <param name="Fault">Why it does not run.</param>
/// <param name="Group">The group's committed members, if this one leads and no change is under way.</param>
internal sealed record MemberStatus(
    long Space, int Id, MemberCondition State, string? Incarnation = null, string? Fault = null,
    GroupReport? Group = null);

/// <summary>What a member does.</summary>
internal enum MemberCondition
{
    /// <summary>It has an empty data directory, and waits until the catalog records that.</summary>
    Prepared,

    /// <summary>It runs, but has no leader or has not caught up.</summary>
    Waiting,

    /// <summary>It serves.</summary>
    Follower,

    /// <summary>It serves and leads.</summary>
    Leader,

    /// <summary>It could not start. Its silo tries again.</summary>
    Stopped,

    /// <summary>It had to stop, or could not start for long.</summary>
    Failed,

    /// <summary>Its data are not those that the catalog has recorded.</summary>
    Lost,
}

/// <summary>The members of a consensus group, as far as they are committed.</summary>
/// <param name="Removed">The members in the catalog that have left the group for ever.</param>
/// <param name="HighestId">The highest number that the group has ever listed.</param>
/// <param name="IdsReturn">Whether it has the feature level for that.</param>
internal sealed record GroupReport(int[] Removed, int HighestId, bool IdsReturn = false)
{
    /// <summary>What a replica knows; null unless it leads, and its newest configuration is committed.</summary>
    public static GroupReport? Of(Replica replica, Space space, GridFaults faults)
    {
        QuorumConfig now = replica.Raft.Configuration;
        if (replica.Raft.Role != RaftRole.Leader || !replica.Raft.HasCommittedInTerm || !replica.CanServe
            || now.IsJoint || replica.Raft.ConfigurationIndex > replica.Raft.Log.Commit)
        {
            return null;
        }

        Tree.EnsembleConfig listed = replica.Machine.Ensemble;
        bool isHasty = Plants.Built && faults.HasFlag(GridFaults.ReportListedRemoval);
        return new GroupReport(
            [
                .. from member in space.Members
                   where listed.HasRetired(member.Id) && (isHasty || !now.Contains(member.Replica))
                   select member.Id,
            ],
            listed.HighestNumber, replica.Machine.FeatureLevel >= Tree.FeatureLevels.IdsReturn);
    }
}
