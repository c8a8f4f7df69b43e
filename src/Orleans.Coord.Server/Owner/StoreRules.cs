namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Where a log in our own tables differs from one in any grain storage. The defaults are for the latter.
/// </summary>
internal sealed record StoreRules
{
    /// <inheritdoc cref="Wal.RecordDisk.WritesPerPlace"/>
    public int? WritesPerPlace { get; init; }

    /// <summary>
    /// Whether the silos go on by themselves from a store that has gone back. That is right where the application's own
    /// data have gone back with it.
    /// </summary>
    public bool GoesOnAfterLoss { get; init; }

    /// <summary>For how long after the last older silo has gone an older release can still take over.</summary>
    public TimeSpan WayBack { get; init; }

    /// <summary>What the owner does now and then once that time has passed.</summary>
    public Func<Task>? AfterWayBack { get; init; }
}
