namespace Orleans.Coord.Grains.Owner;

/// <summary>
/// A record as the state of a grain. Orleans' JSON serializer stores this class's name and assembly with each record,
/// so it must never be renamed or moved.
/// </summary>
[GenerateSerializer]
[Immutable]
[Alias("coord.RecordState")]
internal sealed class RecordState
{
    /// <summary>The record's bytes.</summary>
    [Id(0)]
    public byte[] Bytes { get; set; } = [];
}
