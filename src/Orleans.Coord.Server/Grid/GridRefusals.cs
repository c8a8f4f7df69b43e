using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Takes the planner's place in an application's silo, which carries no namespaces. So an operator who asks for one
/// learns why not, and does not wait for an answer in vain.
/// </summary>
internal static class GridRefusals
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);

    /// <summary>Refuses each request while this silo leads the root group. Ends only by its token.</summary>
    public static async Task RunAsync(ReplicaHost replica, CoordSettings settings, CancellationToken cancelled)
    {
        var root = new RootTree(replica, settings);
        string refusal = $"Member {settings.ReplicaId} leads the default tree, and it is an application's silo "
            + "(AddCoord or UseCoordCluster). Such silos carry no namespaces. Run the program coord for them.";
        while (true)
        {
            await Task.Delay(_period, cancelled);
            // If this fails, the operator's command gives up by itself.
            await RefuseAsync(root, refusal, cancelled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task RefuseAsync(RootTree root, string refusal, CancellationToken cancelled)
    {
        string[] paths = await root.LeadsAsync(cancelled) ? [GridZnodes.Request, GridZnodes.LocalRequest] : [];
        foreach (string path in paths)
        {
            if (await root.ReadAsync(path, cancelled) is { Data: not null, Stat.Version: 0 } request)
            {
                await root.TryWriteAsync(
                    [(request, GridZnodes.Write(new GridAnswer(request.Stat.Czxid, refusal)))], cancelled);
            }
        }
    }
}
