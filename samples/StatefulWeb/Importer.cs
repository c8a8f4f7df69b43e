using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace StatefulWeb;

/// <summary>Works on one silo at a time, without any caller.</summary>
public interface IImporter : IGrainWithIntegerKey
{
    /// <summary>The last step that was stored.</summary>
    Task<ImportState> ReadAsync();
}

/// <summary>How far the import is.</summary>
/// <param name="Position">The number of steps.</param>
/// <param name="Token">The fencing token under which the last one was made.</param>
[GenerateSerializer]
public sealed record ImportState(long Position, long Token)
{
    /// <summary>Before the first step.</summary>
    public ImportState()
        : this(0, 0)
    {
    }
}

/// <inheritdoc cref="IImporter"/>
[GrainType("importer")]
public sealed class Importer : SingletonGrain<ImportState>, IImporter
{
    private ImportState _stored = new();

    /// <inheritdoc/>
    public async Task<ImportState> ReadAsync()
    {
        await WaitForHoldAsync();
        return _stored;
    }

    /// <inheritdoc/>
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        for (_stored = State; ; _stored = State)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500), lost);
            State = new ImportState(State.Position + 1, hold.FencingToken);
            await WriteStateAsync(lost);
        }
    }
}
