using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>A table of silos for those of one process.</summary>
internal sealed class MemorySiloTable : ISiloTableStore
{
    private readonly Lock _gate = new();

    public byte[] Bytes { get; set; } = new SiloTable().ToBytes();

    public bool IsAway { get; set; }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task<SiloTable> ReadAsync() =>
        IsAway ? Task.FromException<SiloTable>(new IOException("away")) : Task.FromResult(SiloTable.Parse(Bytes));

    public Task<bool> ChangeAsync(Func<SiloTable, bool> change)
    {
        lock (_gate)
        {
            SiloTable table = SiloTable.Parse(Bytes);
            bool isChanged = change(table);
            Bytes = isChanged ? table.ToBytes() : Bytes;
            return Task.FromResult(isChanged);
        }
    }
}
