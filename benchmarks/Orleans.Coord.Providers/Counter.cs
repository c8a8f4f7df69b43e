namespace Orleans.Coord.Providers;

/// <summary>A grain with a small state in the default storage.</summary>
public interface ICounter : IGrainWithGuidKey
{
    Task<long> GetAsync();

    Task AddAsync();
}

internal sealed class Counter([PersistentState("count")] IPersistentState<long> count) : Grain, ICounter
{
    public Task<long> GetAsync() => Task.FromResult(count.State);

    public Task AddAsync()
    {
        count.State++;
        return count.WriteStateAsync();
    }
}
