using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Znodes;
using Orleans.Coord.Tree;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// Answers for a session from the member on its silo, which has the log's sessions. It asks the other members only for
/// what the log lacks. The caller's own session proves who is asking, so the rules are those of a socket.
/// </summary>
[GrainType(TypeName)]
[StatelessWorker(1)]
[Reentrant]
[Immovable]
[CollectionAgeLimit(Minutes = 2)]
internal sealed class ClientSessionGrain(
    IGrainContext context, CallerSessions callers, LocalReplicas replicas, IGrainFactory grains,
    IClusterMembershipService membership, ReplicaSilos silos)
    : IGrainBase, IClientSessionGrain, ICountedGrain, IDisposable
{
    /// <summary>An application may have a grain class of the same name.</summary>
    public const string TypeName = "coord.clientsession";

    // Well below Orleans' time limit for a call.
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(10);

    // How often to ask another member about its local session, and to repeat a request for the end.
    private static readonly TimeSpan _again = TimeSpan.FromMilliseconds(500);

    private readonly string? _namespace = MemberHomes.NameOf(context.GrainId);
    private bool _wasInLog;

    public IGrainContext GrainContext { get; } = context;

    public GrainPlace Place { get; } = new(replicas.Znodes);

    private long Id => GrainContext.GrainId.GetIntegerKey(out _);

    private string Subject => $"session 0x{Id:x}";

    private CallerSessions Callers => NamespaceCallers.ForCall(GrainContext, _namespace, callers);

    /// <summary>Orleans does this at the end of every grain, even if it never became active.</summary>
    public void Dispose() => Place.Dispose();

    public async Task<SessionDescription?> DescribeAsync()
    {
        using CallerLease caller = Callers.Lease();
        if (await FindAsync(caller) is not var (session, _, isAdministrator))
        {
            return null;
        }

        SessionConnection? connection = session.Description is { Connection: null, IsLocal: false }
            ? (await AskOthersAsync(member: null, HasConnection))?.Session.Description.Connection
            : session.Description.Connection;
        return session.Description with
        {
            Connection = connection is null || isAdministrator ? connection : connection with { Identities = null },
        };

        // A member that is cut off may still have a connection that the client has left.
        bool HasConnection(SessionSighting other) =>
            other.Description.Connection is not null && other.Generation >= session.Generation;
    }

    public async Task<string[]> GetEphemeralsAsync(int limit)
    {
        ZnodeArguments.CheckLimit(Subject, limit);
        using CallerLease caller = Callers.Lease();
        (LocalReplica local, CallerIdentities who) = await caller.CatchUpAsync(Subject);
        return await new EphemeralList(Id, who, limit).ReadAsync(local, Subject);
    }

    public async Task<bool> HasEndedAsync(TimeSpan wait)
    {
        long start = Stopwatch.GetTimestamp();
        wait = TimeSpan.FromTicks(Math.Clamp(wait.Ticks, 0, _longestWait.Ticks));
        CallerSessions sessions = Callers;
        using CallerLease caller = sessions.Lease();
        while (await FindAsync(caller) is { } found)
        {
            if (wait - Stopwatch.GetElapsedTime(start) is not { Ticks: > 0 } left)
            {
                return false;
            }

            await (found.Elsewhere is null
                ? sessions.Ends.WaitAsync(Id, left)
                : Task.Delay(left < _again ? left : _again));
        }

        return true;
    }

    // A member only proposes the end. The proposal is lost with its leader, or void if the client reconnects first.
    public async Task<bool> EndAsync()
    {
        long start = Stopwatch.GetTimestamp();
        CallerSessions sessions = Callers;
        using CallerLease caller = sessions.Lease();
        bool hasLived = false;
        for (; await FindAsync(caller) is { } found; hasLived = true)
        {
            if (Stopwatch.GetElapsedTime(start) > _longestWait)
            {
                throw new ZnodeException(CoordErrorCode.ConnectionLoss, Subject, "it has not ended yet; call again");
            }

            Check(await (found.Elsewhere?.EndAsync(_namespace, Id) ?? caller.EndSessionAsync(Id)));
            await sessions.Ends.WaitAsync(Id, _again);
        }

        if (!hasLived)
        {
            // The caller's right must not depend on whether the session was there.
            Check(await caller.EndSessionAsync(Id));
        }

        return hasLived;
    }

    private void Check(CoordErrorCode code)
    {
        if (code is not (CoordErrorCode.Ok or CoordErrorCode.UnknownSession or CoordErrorCode.ConnectionLoss
            or CoordErrorCode.ThrottledOp))
        {
            throw new ZnodeException(
                code, Subject, code == CoordErrorCode.NoAuth ? "only an administrator may end a session" : null);
        }
    }

    // A local session can enter the log, but never leaves it alive. So the last look at the log must come last.
    private async Task<Found?> FindAsync(CallerLease caller)
    {
        (SessionSighting? session, bool isAdministrator) = await LookHereAsync(caller);
        if (session is null && !_wasInLog)
        {
            // The first byte of an id names the member that gave it.
            if (await AskOthersAsync((int)(Id >>> 56), static other => other.Description.IsLocal) is { } local)
            {
                return new Found(local.Session, local.Grain, isAdministrator);
            }

            (session, isAdministrator) = await LookHereAsync(caller);
        }

        _wasInLog |= session is { Description.IsLocal: false };
        return session is null ? null : new Found(session, null, isAdministrator);
    }

    private async Task<(SessionSighting?, bool)> LookHereAsync(CallerLease caller)
    {
        long id = Id;
        (LocalReplica local, CallerIdentities who) = await caller.CatchUpAsync(Subject);
        return await local.LookAsync(replica => (SessionSighting.Of(replica, id), replica.IsAdministrator(who)));
    }

    // Returns the first answer that fits, so a frozen silo delays only a search that finds nothing.
    private async Task<(SessionSighting Session, IMemberSessionsGrain Grain)?> AskOthersAsync(
        int? member, Func<SessionSighting, bool> fits)
    {
        Dictionary<Task<SessionSighting?>, IMemberSessionsGrain> asked = OtherSilos(member)
            .Select(silo => grains.GetGrain<IMemberSessionsGrain>(silo.ToParsableString()))
            .ToDictionary(grain => grain.LookAsync(_namespace, Id));
        foreach (Task<SessionSighting?> answer in asked.Keys)
        {
            answer.Ignore();
        }

        while (asked.Count > 0)
        {
            Task<SessionSighting?> answer = await Task.WhenAny(asked.Keys);
            if (answer.IsCompletedSuccessfully && await answer is { } session && fits(session))
            {
                return (session, asked[answer]);
            }

            asked.Remove(answer);
        }

        return null;
    }

    // The silos that may have a member, or the given one. A silo whose id is not known yet may have any.
    private IEnumerable<SiloAddress> OtherSilos(int? member)
    {
        int[]? homes = _namespace is null
            ? member is { } id ? [id] : null
            : [
                .. from one in GrainContext.ActivationServices.GetService<IGridSilo>()?.Find(_namespace)?.Members ?? []
                   where member is null || one.Id == member
                   select one.Silo,
            ];
        return from silo in membership.CurrentSnapshot.Members.Values
               where silo.Status == SiloStatus.Active && !silo.SiloAddress.Equals(GrainContext.Address.SiloAddress)
               where homes is null || silos.IdOf(silo.SiloAddress, silo.Name) is not { } own
                   || homes.Contains(own.Value)
               select silo.SiloAddress;
    }

    /// <param name="Session">What its member knows.</param>
    /// <param name="Elsewhere">Reaches that member, if it is a local session of another silo.</param>
    /// <param name="IsAdministrator">Whether the caller is one.</param>
    private sealed record Found(SessionSighting Session, IMemberSessionsGrain? Elsewhere, bool IsAdministrator);
}
