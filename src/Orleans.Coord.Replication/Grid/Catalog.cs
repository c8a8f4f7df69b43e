using System.Text.Json.Serialization;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// The namespaces of a cluster and the silos of their members. It is one znode of the default tree, and each change is
/// conditional on that znode's version. A silo may read an old version, so facts only move one way: a member's id,
/// silo and incarnation never change, a member that leaves never stays, and a deleted namespace never returns.
/// </summary>
/// <param name="Format">The version of this record's layout.</param>
/// <param name="Namespaces">In the order of their creation.</param>
/// <param name="Deleted">
/// The ids of deleted namespaces, oldest first. A silo that returns late still deletes their data. See
/// <see cref="Deletions.Forgettable"/>.
/// </param>
/// <param name="Drained">The silos that are to have no members.</param>
/// <param name="IsRebalancing">Whether members move until all silos have about as many.</param>
/// <param name="FormerPorts">
/// The ports of deleted namespaces, whose clients may still dial them, filled up with <see cref="Space.NoPort"/>. In a
/// catalog that 0.2.0 has stored, it may be missing or shorter than <paramref name="Deleted"/>.
/// </param>
/// <param name="Tombstones">The deleted namespaces whose names are not free yet.</param>
/// <param name="HighestZxid">
/// No deleted namespace had a higher zxid. New ones begin above, even if a clock was set back.
/// See <see cref="FirstZxids"/>.
/// </param>
internal sealed record Catalog(
    int Format, Space[] Namespaces, long[] Deleted, int[] Drained, bool IsRebalancing, int[]? FormerPorts = null,
    Tombstone[]? Tombstones = null, long HighestZxid = 0)
{
    /// <summary>The only layout that this version reads. Rewriting a newer one would drop its fields.</summary>
    public const int KnownFormat = 1;

    /// <summary>The catalog of a cluster that has never had a namespace.</summary>
    public static Catalog Empty { get; } = new(KnownFormat, [], [], [], false);

    /// <summary>The namespace of this name, or null.</summary>
    public Space? Find(string name) => Array.Find(Namespaces, space => space.Name == name);

    /// <summary>The namespace of this id, or null.</summary>
    public Space? Find(long id) => Array.Find(Namespaces, space => space.Id == id);

    /// <summary>The namespace of this name, or all stripes of the pool of this name.</summary>
    public Space[] Named(string name) => [.. Namespaces.Where(space => space.Name == name || space.Pool == name)];

    /// <summary>The same catalog, with one namespace changed or added.</summary>
    public Catalog With(Space space) => this with
    {
        Namespaces = Find(space.Id) is null
            ? [.. Namespaces, space]
            : [.. Namespaces.Select(other => other.Id == space.Id ? space : other)],
    };

    /// <summary>
    /// Whether a member's data may be deleted. That a catalog lacks a member is not enough, because it may be an old
    /// one.
    /// </summary>
    public bool HasRetired(long space, int member) =>
        Deleted.Contains(space) || (Find(space) is { } known && known.HasRetired(member));
}

/// <summary>A namespace: a consensus group with a tree of its own.</summary>
/// <param name="Name">What users call it.</param>
/// <param name="Id">Random. A later namespace of the same name has another.</param>
/// <param name="Port">Where ZooKeeper clients connect, on every silo; or <see cref="NoPort"/>.</param>
/// <param name="MemoryBytes">What each member plans with.</param>
/// <param name="Size">How many voters it has. The members with the ids up to this are its founders.</param>
/// <param name="NextMember">The lowest id that a new member may get.</param>
/// <param name="Members">By ascending id, including those that join or leave.</param>
/// <param name="Pool">The pool of which it is a stripe; null for none.</param>
/// <param name="Rate">The most requests that each member serves in a second; null for no limit.</param>
/// <param name="FirstZxid">Where its tree began, restored or empty; null for 0.</param>
/// <param name="Origin">The <see cref="Identity"/> of the group that it has replaced by force; null for none.</param>
internal sealed record Space(
    string Name, long Id, int Port, long MemoryBytes, int Size, int NextMember, SpaceMember[] Members,
    string? Pool = null, int? Rate = null, long? FirstZxid = null, long? Origin = null)
{
    /// <summary>The port of a namespace that has none. Its clients name it on the default tree's port.</summary>
    public const int NoPort = 0;

    /// <summary>
    /// By this, clients notice that a name or a port now means another namespace. A new group that continues a lost
    /// one keeps it.
    /// </summary>
    [JsonIgnore]
    public long Identity => Origin ?? Id;

    /// <summary>Whether a member is joining or leaving.</summary>
    [JsonIgnore]
    public bool IsMoving => Array.Exists(Members, static member => member.Role != MemberRole.Voter);

    /// <summary>The member of this id, or null.</summary>
    public SpaceMember? Find(int id) => Array.Find(Members, member => member.Id == id);

    /// <summary>The member that joins in place of another one, or null.</summary>
    public SpaceMember? SuccessorOf(SpaceMember member) =>
        Array.Find(Members, other => other.Role == MemberRole.Joining && other.Replaces == member.Id);

    /// <summary>Whether the group once had this member, and has committed its removal.</summary>
    public bool HasRetired(int id) => id < NextMember && Find(id) is null;

    /// <summary>The same namespace, with one member changed.</summary>
    public Space With(SpaceMember member) =>
        this with { Members = [.. Members.Select(other => other.Id == member.Id ? member : other)] };

    /// <summary>The id of the next new member. The group's own id in it must be free.</summary>
    [JsonIgnore]
    public int? FreeId => Tenures.FirstFree(NextMember, id => Array.Exists(Members, member => member.Replica == id));

    /// <summary>The same namespace, with a new member that is to take another's place.</summary>
    public Space WithSuccessor(SpaceMember old, int silo) => WithJoiner(silo, old.Id);

    /// <summary>The same namespace, with a new member at the end.</summary>
    public Space WithJoiner(int silo, int? replaces = null) => this with
    {
        NextMember = FreeId!.Value + 1,
        Members = [.. Members, new SpaceMember(FreeId.Value, silo, MemberRole.Joining, Replaces: replaces)],
    };
}

/// <summary>A member of a namespace.</summary>
/// <param name="Id">Its number, which never returns. See <see cref="Tenures"/>.</param>
/// <param name="Silo">The id of its silo.</param>
/// <param name="Role">What it is to be.</param>
/// <param name="Incarnation">
/// Identifies its data directory; null until its silo has made one. A member runs only with the data named here. So a
/// founder whose disk was wiped can neither vote twice nor begin a second tree.
/// </param>
/// <param name="Replaces">While it joins, the id of the member whose place it takes.</param>
internal sealed record SpaceMember(int Id, int Silo, MemberRole Role, string? Incarnation = null, int? Replaces = null)
{
    /// <summary>Its id in the consensus group.</summary>
    [JsonIgnore]
    public ReplicaId Replica => Tenures.IdOf(Id);
}

/// <summary>What a member is to be. It only moves down this list.</summary>
internal enum MemberRole
{
    /// <summary>It catches up as a learner.</summary>
    Joining,

    /// <summary>It votes.</summary>
    Voter,

    /// <summary>The group removes it. It keeps running until that is committed.</summary>
    Leaving,
}
