using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Takes the planner's place in a silo that keeps its data in memory. So an operator who asks for a namespace learns
/// why there is none, and does not wait for an answer in vain.
/// </summary>
internal static class GridRefusals
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);

    /// <summary>Refuses each request while this silo leads the root group. Ends only by its token.</summary>
    public static async Task RunAsync(SiloOrleans silo, CancellationToken cancelled)
    {
        CoordSettings settings = silo.Description.Settings;
        var root = new RootTree(silo.Replica!, settings);
        string refusal = $"Member {settings.ReplicaId} leads the default tree, and it keeps its data in memory. Such "
            + "silos carry no namespaces. Set CoordSiloOptions.DataDirectory.";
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
