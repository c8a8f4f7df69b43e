namespace Orleans.Coord.Cli;

/// <summary>Asks whether a znode exists, even if the caller may not read it.</summary>
internal static class Existence
{
    /// <summary>Its stat; all zeros if the server hides it from this caller; null if there is no such znode.</summary>
    public static async Task<Stat?> StatOrBlankAsync(this Link link, string path, CancellationToken cancellation)
    {
        try
        {
            return await link.AskAsync((client, limit) => client.ExistsAsync(path, limit), cancellation);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return default(Stat);
        }
    }
}
