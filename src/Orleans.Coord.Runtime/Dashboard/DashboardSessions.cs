using System.Text.Json.Nodes;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>The sessions: where their clients are, what they own and what they watch.</summary>
internal static class DashboardSessions
{
    /// <summary>The answer to the page.</summary>
    public static JsonObject Compose(ServerStatistics? server, ConnectionTable connections, ListFilter filter)
    {
        if (server is null)
        {
            return new JsonObject { ["error"] = DashboardJson.NotServed };
        }

        ILookup<long, string> watches = server.Watches.ToLookup(
            static watch => watch.SessionId, static watch => watch.Path);
        var clients = new Dictionary<long, ClientConnection>();
        foreach (ClientConnection connection in connections.All)
        {
            clients[connection.Statistics.SessionId] = connection;
        }

        HashSet<long> local = [.. (server.LocalSessions ?? []).Select(static session => session.Id)];
        SessionReport[] all = [.. server.LocalSessions ?? [], .. server.Sessions];
        return SessionList.Compose([.. all.Select(Describe)], server.IsCutShort, filter);

        ListedSession Describe(SessionReport session)
        {
            // A session that did not come through the gateway is still known to the replica.
            ClientConnection? client = clients.GetValueOrDefault(session.Id);
            string? address = client?.RemoteEndPoint.ToString() ?? session.Client;
            return new(
                session.Id, address is null ? null : DashboardJson.Origin(address),
                client?.Statistics.Established.ToUnixTimeMilliseconds(), session.TimeoutMs, session.Ephemerals,
                [.. watches[session.Id]], client?.Statistics.Received, local.Contains(session.Id));
        }
    }
}
