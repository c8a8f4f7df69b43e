using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Replication.Grid;
using Orleans.Metadata;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Grains.Placement;

/// <summary>
/// A grain that serves callers lives on a silo with a member of its tree: the calling silo if it has one, else one that
/// the catalog names. Each such silo may have an activation, because the grains keep no state.
/// </summary>
[Serializable]
[GenerateSerializer]
[Alias("coord.MemberPlacement")]
internal sealed class MemberPlacement : PlacementStrategy;

/// <summary>
/// Gives our grains their <see cref="MemberPlacement"/>. An attribute would not do: Orleans tells all silos about it,
/// and those of an older release, or without our grains, could then not call them. Such silos follow the attributes
/// that the classes have.
/// </summary>
internal sealed class MemberPlacementResolver : IPlacementStrategyResolver
{
    public bool TryResolvePlacementStrategy(
        GrainType grainType, GrainProperties? properties, out PlacementStrategy result)
    {
        result = MemberHomes.Covers(grainType) ? new MemberPlacement() : null!;
        return result is not null;
    }
}

/// <summary>Places a grain by <see cref="MemberPlacement"/>.</summary>
internal sealed class MemberPlacementDirector(MemberHomes homes) : IPlacementDirector
{
    // Less than the time limit of a session grain's calls.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    public async Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        if (homes.OwnerSiloFor(target.GrainIdentity) is { } silo)
        {
            // A caller that waits here is served as soon as the owner is. One that is refused would back off first.
            using var limit = new CancellationTokenSource(_patience);
            await silo.WaitForOwnerAsync(limit.Token);
            return silo.ServingOwner ?? context.LocalSilo;
        }

        if (homes.FindVoter(target.GrainIdentity) is { } voter)
        {
            return voter;
        }

        SiloAddress[] able = context.GetCompatibleSilos(target);
        return !context.LocalSiloStatus.IsTerminating() && able.Contains(context.LocalSilo)
            ? context.LocalSilo
            : able[target.GrainIdentity.GetUniformHashCode() % able.Length];
    }
}

/// <summary>Says which silo has a replica of a grain's tree.</summary>
/// <param name="services">Those of the silo. They are asked late, because Orleans' own need this object.</param>
internal sealed class MemberHomes(IServiceProvider services)
{
    private static readonly GrainType _znode = GrainType.Create("coord.znode");
    private static readonly GrainType _batch = GrainType.Create("coord.znodebatch");
    private static readonly GrainType _watch = GrainType.Create("coord.znodewatch");
    private static readonly GrainType _connection = GrainType.Create("coord.session");
    private static readonly GrainType _session = GrainType.Create(ClientSessionGrain.TypeName);

    private IGridSilo? Grid => field ??= services.GetService<IGridSilo>();

    private ReplicaSilos Silos => field ??= services.GetRequiredService<ReplicaSilos>();

    private LocalReplicas Replicas => field ??= services.GetRequiredService<LocalReplicas>();

    /// <summary>Whether the grains of a type serve callers from a member.</summary>
    public static bool Covers(GrainType type) =>
        type == _znode || type == _batch || type == _watch || type == _connection || type == _session;

    /// <summary>The namespace that a grain's key names; null for the default tree, and for other grains.</summary>
    public static string? NameOf(GrainId grain) =>
        grain.Type == _znode && grain.Key.AsSpan() is not [(byte)'/', ..] ? NamespaceCallers.Split($"{grain.Key}").Name
        : grain.Type == _batch || grain.Type == _session ? grain.TryGetIntegerKey(out _, out string? of) ? of : null
        : grain.Type == _watch || grain.Type == _connection ? grain.TryGetGuidKey(out _, out string? on) ? on : null
        : null;

    /// <summary>
    /// The silo for a new grain: this one if it has a voter of the grain's namespace, else the same other one each
    /// time. Null if the key names no known namespace, or if no silo with a voter is active.
    /// </summary>
    public SiloAddress? FindVoter(GrainId grain) =>
        SpaceOf(grain) is { } space ? FindVoter(space, grain) : OtherMember(grain);

    /// <summary>
    /// Where a grain has to go, because this silo has no member of its namespace or loses it. Null if it may stay. A
    /// member that joins is enough: the caller may have a newer catalog, and would send the call straight back.
    /// </summary>
    public SiloAddress? FindBetter(GrainId grain) => SpaceOf(grain) is { } space
        && !Array.Exists(space.Members, member => IsHere(member) && member.Role != MemberRole.Leaving)
            ? FindVoter(space, grain)
            : OtherOwner(grain) ?? OtherMember(grain);

    /// <summary>This silo's part in a log in grain storage, if the grain belongs on the log's owner.</summary>
    /// <remarks>The znode grains stay with their callers, so that their reads outlast the owner's death.</remarks>
    public IOwnerSilo? OwnerSiloFor(GrainId grain) =>
        grain.Type == _connection || grain.Type == _session ? services.GetService<IOwnerSilo>() : null;

    private SiloAddress? OtherOwner(GrainId grain) =>
        OwnerSiloFor(grain) is { ServingOwner: { } owner } silo && !owner.Equals(silo.Self) ? owner : null;

    // A replica that has failed serves nobody again, but Orleans keeps its silo. The choice is random, because another
    // replica may have failed too.
    private SiloAddress? OtherMember(GrainId grain) =>
        Replicas.HasFailed && Covers(grain.Type) && NameOf(grain) is null
        && Silos.ActiveMembers.Where(id => id != Replicas.OwnId).ToArray() is [_, ..] others
            ? Silos.Find(others[Random.Shared.Next(others.Length)])
            : null;

    private Space? SpaceOf(GrainId grain) => NameOf(grain) is { } name ? Grid?.Find(name) : null;

    private bool IsHere(SpaceMember member) => member.Silo == Replicas.OwnId.Value;

    private SiloAddress? FindVoter(Space space, GrainId grain)
    {
        // A session grain refuses its caller while the member on its silo does not serve.
        bool mayStay = grain.Type != _connection || Grid!.FindServing(space.Name) is not null;
        SpaceMember[] voters = Array.FindAll(
            space.Members,
            member => member.Role == MemberRole.Voter && SiloOf(member) is not null && (mayStay || !IsHere(member)));
        return voters.Length == 0
            ? null
            : SiloOf(Array.Find(voters, IsHere) ?? voters[grain.GetUniformHashCode() % voters.Length]);
    }

    private SiloAddress? SiloOf(SpaceMember member) => Silos.Find(new ReplicaId((byte)member.Silo));
}
