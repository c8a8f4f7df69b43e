namespace OwnCluster;

/// <summary>A number that survives the loss of a silo, and a restart of all of them.</summary>
public interface ICounter : IGrainWithStringKey
{
    /// <summary>Adds one, and returns the sum.</summary>
    Task<long> AddAsync();
}

/// <summary>An ordinary grain. Its state is in the default grain storage, which is the cluster's own tree.</summary>
internal sealed class Counter([PersistentState("count")] IPersistentState<long> count) : Grain, ICounter
{
    public async Task<long> AddAsync()
    {
        count.State++;
        await count.WriteStateAsync();
        return count.State;
    }
}
