using System.Globalization;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Tells trees apart that share a database and a lock's path, so that their holders never end each other's
/// transactions. Exclusion does not depend on it: a holder that takes its own tree for another only waits longer.
/// </summary>
/// <param name="Text">What the servers say about whose tree it is, and the zxid of its founding.</param>
/// <param name="Namespace">The namespace's name; empty for a default tree.</param>
internal sealed record TreeIdentity(string Text, string Namespace)
{
    private static readonly ConditionalWeakTable<Session, TreeIdentity> Known = [];

    /// <summary>Reads it, once for each session.</summary>
    public static async ValueTask<TreeIdentity> OfAsync(CoordClient client, CancellationToken cancellationToken)
    {
        if (Known.TryGetValue(client.Session, out TreeIdentity? known))
        {
            return known;
        }

        ZnodeData?[] nodes = await Task.WhenAll(
            ReadAsync(client, default(DiscoveryOperation).Path, cancellationToken),
            ReadAsync(client, "/zookeeper/config", cancellationToken)).ConfigureAwait(false);
        string[] whose = Array.Find(
            Array.ConvertAll(nodes[0]?.GetText().Split('\n') ?? [], static line => line.Split(' ')),
            static words => words is ["namespace" or "cluster", ..]) ?? [];
        var identity = new TreeIdentity(
            string.Create(CultureInfo.InvariantCulture, $"{string.Join(' ', whose)} {nodes[1]?.Stat.Czxid}"),
            whose is ["namespace", var name, ..] ? name : "");
        Known.AddOrUpdate(client.Session, identity);
        return identity;
    }

    // These paths are the server's, whatever root the client has.
    private static Task<ZnodeData?> ReadAsync(CoordClient client, string path, CancellationToken cancellationToken) =>
        client.InsistAsync(async () =>
            (await client.SendAsync<GetOperation, ZnodeData>(new(path), cancellationToken).ConfigureAwait(false))
                .OrThrow(path, CoordErrorCode.NoNode, CoordErrorCode.NoAuth).Value);
}
