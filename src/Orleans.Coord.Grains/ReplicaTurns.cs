using Orleans.Coord.Grains.Znodes;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains;

/// <summary>Lets a grain look at a replica's state, for what no request of the protocol tells.</summary>
internal static class ReplicaTurns
{
    // A replica that has stopped takes no more turns.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    /// <summary>Runs a question that changes nothing in one of the replica's turns.</summary>
    /// <exception cref="ReplicaRefusedException">The replica has stopped, or is on another silo.</exception>
    public static async Task<T> LookAsync<T>(this LocalReplica local, Func<Replica, T> question)
    {
        if (local.Frontend is CarriedFrontend)
        {
            throw new ReplicaRefusedException("No member of the namespace serves on this silo now. Call again.");
        }

        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        OffGrain.Run(() => local.Frontend.Inspect(replica =>
        {
            try
            {
                answer.SetResult(question(replica));
            }
            catch (Exception e)
            {
                // Whatever went wrong, the replica's state is as it was. It must not stop for this.
                answer.SetException(e);
            }
        }));
        try
        {
            return await answer.Task.WaitAsync(_patience, local.Failed);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            throw new ReplicaRefusedException("The replica of this silo does not serve now. Call again.");
        }
    }
}
