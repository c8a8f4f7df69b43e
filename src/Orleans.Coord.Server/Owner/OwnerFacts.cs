using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Server.Owner;

/// <summary>What a process tells the dashboard about its silo.</summary>
internal static class OwnerFacts
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    /// <param name="find">Gives the silo; null while there is none.</param>
    public static OwnSilo Of(Func<OwnerSilo?> find) =>
        new(async () => find() is { } silo ? await DescribeAsync(silo) : null);

    private static async Task<SiloRecord> DescribeAsync(OwnerSilo silo)
    {
        string address = silo.Self.ToParsableString();
        if (silo.Serving is not { } serving)
        {
            return new(address, OwnsLog: false) { UsesDatabase = silo.IsOwnerFar };
        }

        // The replica may be stopping, or may hang.
        Task<(long Bytes, long Most)> size = Task.Run(
            () => serving.Replica.LookAsync(static replica => (replica.Machine.MemoryBytes, replica.MaxTreeBytes)))
            .WaitAsync(_patience);
        await ((Task)size).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var owner = new SiloRecord(address, OwnsLog: true);
        if (!size.IsCompletedSuccessfully)
        {
            return owner;
        }

        (long bytes, long most) = await size;
        return owner with { TreePercent = (int)(100 * bytes / Math.Max(1, most)), MaxTreeBytes = most };
    }
}
