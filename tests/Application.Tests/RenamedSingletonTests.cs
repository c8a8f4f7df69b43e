using Orleans.Coord.Clustering;

namespace Application.Tests;

[GrainType("importer")]
public sealed class RenamedImporter(TaskCompletionSource<long> position) : SingletonGrain<FeedState>
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        _ = State.Position > 0 && position.TrySetResult(State.Position);
        return Task.CompletedTask;
    }
}

public sealed class RenamedSingletonTests : TwoSilos
{
    private readonly TaskCompletionSource<long> _position = new();

    [Fact]
    public async Task A_renamed_class_with_a_renamed_state_finds_the_old_state()
    {
        await using CoordDataSource coord = Server.CreateDataSource();
        await coord.CreateValue($"/orleans/{Cluster.Options.ServiceId}/singletons/importer%2F0").SetAsync(
            """{"$type":"Old.ImportState, Old","Position":41}"""u8.ToArray());
        Assert.Equal(41, await _position.Task.Soon());
    }

    protected override void Configure(ISiloBuilder silo) =>
        silo.AddCoordSingleton<RenamedImporter>().Services.AddSingleton(_position);
}

[GenerateSerializer]
public sealed class Shelf
{
    [Id(0)]
    public decimal Price { get; set; }

    [Id(1)]
    public List<Box> Boxes { get; set; } = [];

    [Id(2)]
    public Dictionary<string, Box[]> ByName { get; set; } = [];

    [Id(3)]
    public Thing? Thing { get; set; }
}

[GenerateSerializer]
public class Box
{
    [Id(0)]
    public string? Label { get; set; }
}

[GenerateSerializer]
public class Thing;

[GenerateSerializer]
public sealed class Lamp : Thing
{
    [Id(0)]
    public int Watts { get; set; }
}
