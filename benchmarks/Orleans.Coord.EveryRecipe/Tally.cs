using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.EveryRecipe;

/// <summary>A singleton with a small state.</summary>
public interface ITally : IGrainWithStringKey
{
    Task AddAsync();
}

[GrainType("tally")]
internal sealed class Tally : SingletonGrain<long>, ITally
{
    // The larger size in benchmarks/recipes.
    private const int Count = 80;

    public static void AddTo(ISiloBuilder silo)
    {
        for (int key = 0; key < Count; key++)
        {
            silo.AddCoordSingleton<Tally>($"{key}");
        }
    }

    public async Task AddAsync()
    {
        await WaitForHoldAsync();
        State++;
        await WriteStateAsync();
    }

    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) => Task.Delay(Timeout.Infinite, lost);
}
