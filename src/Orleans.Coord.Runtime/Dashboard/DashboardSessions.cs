using System.Text.Json.Nodes;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>The sessions: where their clients are, what they own and what they watch.</summary>
internal static class DashboardSessions
{
    /// <summary>The answer to the page. It has the session with the wanted id, however many there are.</summary>
    public static JsonObject Compose(ServerStatistics? server, ConnectionTable connections, string wanted)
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
        JsonObject Describe(SessionReport session)
        {
            ClientConnection? client = clients.GetValueOrDefault(session.Id);
            JsonObject answer = DashboardJson.Session(
                session.Id, client is null ? null : DashboardJson.Origin(client.RemoteEndPoint.ToString()),
                client?.Statistics.Established.ToUnixTimeMilliseconds(), session.TimeoutMs, client?.Statistics.Received,
                session.Ephemerals, [.. watches[session.Id]]);
            answer["local"] = local.Contains(session.Id);
            return answer;
        }

        return new JsonObject
        {
            ["total"] = all.Length,
            ["incomplete"] = server.IsCutShort,
            ["sessions"] = new JsonArray([.. all
                .OrderByDescending(session => DashboardJson.Hex(session.Id) == wanted)
                .ThenByDescending(session => clients.ContainsKey(session.Id)).ThenBy(static session => session.Id)
                .Take(DashboardJson.MaxSessions).Select(session => (JsonNode)Describe(session))]),
            ["error"] = null,
        };
    }
}
