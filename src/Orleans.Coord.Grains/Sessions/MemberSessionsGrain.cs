using Orleans.Concurrency;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Znodes;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// How a <see cref="ClientSessionGrain"/> reaches what only another silo's member has: connections, and local sessions.
/// The key is that silo's address.
/// </summary>
[Alias("coord.IMemberSessionsGrain")]
internal interface IMemberSessionsGrain : IGrainWithStringKey
{
    /// <summary>What the member knows about a session; null for nothing.</summary>
    /// <param name="name">The namespace; null for the default tree.</param>
    /// <param name="id">The session.</param>
    [Alias("Look")]
    [ResponseTimeout("00:00:03")]
    Task<SessionSighting?> LookAsync(string? name, long id);

    /// <summary>Asks the member to end a session, with the credentials of the present call.</summary>
    /// <param name="name">The namespace; null for the default tree.</param>
    /// <param name="id">The session.</param>
    [Alias("End")]
    [ResponseTimeout("00:00:10")]
    Task<CoordErrorCode> EndAsync(string? name, long id);
}

/// <summary>Passes these calls to the member on its silo.</summary>
[GrainType("coord.membersessions")]
[Reentrant]
[AddressedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[Immovable]
internal sealed class MemberSessionsGrain(IGrainContext context, CallerSessions callers)
    : IGrainBase, IMemberSessionsGrain, IIncomingGrainCallFilter
{
    public IGrainContext GrainContext { get; } = context;

    // The asking grain decides what its caller may see.
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.SourceId?.Type.ToString() == ClientSessionGrain.TypeName
            ? context.Invoke()
            : throw new ReplicaRefusedException("Only the grains of sessions may call this grain.");

    public Task<SessionSighting?> LookAsync(string? name, long id) =>
        NamespaceCallers.Of(GrainContext, name, callers).Replicas.Own
            .LookAsync(replica => SessionSighting.Of(replica, id));

    public async Task<CoordErrorCode> EndAsync(string? name, long id)
    {
        using CallerLease caller = NamespaceCallers.Of(GrainContext, name, callers).Lease();
        return await caller.EndSessionAsync(id);
    }
}
