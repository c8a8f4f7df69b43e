namespace Orleans.Coord.Clustering.Tests;

public interface IPurseGrain : IGrainWithStringKey
{
    Task AddAsync(long coins);
}

/// <summary>A grain with a state.</summary>
public sealed class PurseGrain([PersistentState("purse")] IPersistentState<long> purse) : Grain, IPurseGrain
{
    public Task AddAsync(long coins)
    {
        purse.State += coins;
        return purse.WriteStateAsync();
    }
}
