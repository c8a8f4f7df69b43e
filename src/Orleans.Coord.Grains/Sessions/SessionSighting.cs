using System.Net;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>What one member knows about a session.</summary>
/// <param name="Description">It has the client's identities, so only administrators may get it as it is.</param>
/// <param name="Generation">Rises each time that the client connects. A member that is behind has a lower one.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.SessionSighting")]
internal sealed record SessionSighting(
    [property: Id(0)] SessionDescription Description, [property: Id(1)] int Generation)
{
    /// <summary>Whether a member has a session, or still has ephemerals of it. Call it in the member's turn.</summary>
    public static bool Exists(Replica replica, long id) =>
        InLog(replica, id) is not null || replica.LocalSessionRemaining(id) is not null;

    /// <summary>Looks at a session in the member's turn. Returns null unless it <see cref="Exists"/>.</summary>
    public static SessionSighting? Of(Replica replica, long id)
    {
        if (!Exists(replica, id))
        {
            return null;
        }

        Session? logged = InLog(replica, id);
        int timeoutMs = logged?.TimeoutMs ?? replica.LocalSessions.First(local => local.SessionId == id).TimeoutMs;
        SessionConnection? connection = replica.FindClient(id) is { } client ? ConnectionOf(replica, client) : null;
        return new(new(id, TimeSpan.FromMilliseconds(timeoutMs), logged is null, connection), logged?.Generation ?? 0);
    }

    private static Session? InLog(Replica replica, long id) =>
        replica.Machine.Sessions.TryGet(id, out Session? session) ? session : replica.Machine.Sessions.FindEnding(id);

    private static SessionConnection ConnectionOf(Replica replica, ClientSession client)
    {
        IPEndPoint address = client.Connection.RemoteEndPoint;
        return new(
            replica.Raft.Id.Value,
            address.Address.Equals(IPAddress.None) ? null : address.ToString(),
            [
                .. from one in client.Identities.All
                   where one.Scheme != "ip"
                   select new Acl(Permissions.None, one.Scheme, one.Scheme == "digest" ? one.Id.Split(':')[0] : one.Id),
            ]);
    }
}
