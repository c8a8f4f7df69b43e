namespace Orleans.Coord.Replication.Grid;

/// <summary>A deleted namespace whose clients may still believe that they hold locks. Its name is not free.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Id">Its id.</param>
/// <param name="Size">How many voters it had.</param>
/// <param name="Silos">The silos of its members.</param>
/// <param name="FirstZxid">Where its zxids began.</param>
internal sealed record Tombstone(string Name, long Id, int Size, int[] Silos, long FirstZxid);

/// <summary>A silo's members of a deleted namespace have stopped, and its holders' sessions have timed out.</summary>
/// <param name="Space">The namespace's id.</param>
/// <param name="LastZxid">The end of their logs; null if they have not run since the silo started.</param>
/// <param name="MayMissHolders">Whether a session that it does not know as a holder may still be alive.</param>
internal sealed record EndReport(long Space, long? LastZxid = null, bool MayMissHolders = false);

/// <summary>What the catalog remembers of deleted namespaces, and when it forgets.</summary>
internal static class Deletions
{
    /// <summary>How many ids of deleted namespaces the catalog keeps while all silos follow it.</summary>
    public const int KeptIds = 1000;

    /// <summary>How many it keeps for a silo that is away. The catalog must fit into one znode.</summary>
    public const int MostIds = 10_000;

    /// <summary>The catalog without a tombstone, or null if its name must stay taken.</summary>
    public static Catalog? TryRelease(Catalog catalog, Tombstone ended, GridStatus status, IReadOnlySet<int> gone)
    {
        int[] absent = [.. ended.Silos.Where(silo => status.Find(silo) is null)];
        EndReport?[] reports = [.. ended.Silos.Except(absent).Select(silo => ReportOn(ended, status.Find(silo)!))];
        // A minority confirms no session and commits nothing. A majority that is cut off may still do both.
        int minority = (ended.Size - 1) / 2;
        // An absent member may have granted a lock that the others have not applied.
        if (reports.Any(report => report is null || (report.MayMissHolders && absent.Length > 0))
            || (absent.Length > minority && !absent.All(gone.Contains)))
        {
            return null;
        }

        long[] known = [.. reports.Select(static report => report!.LastZxid).OfType<long>()];
        long highest = known.Append(ended.FirstZxid).Max();
        bool isExact = ended.Silos.Length - known.Length <= minority;
        return catalog with
        {
            Tombstones = [.. catalog.Tombstones!.Where(other => other != ended)],
            HighestZxid = Math.Max(catalog.HighestZxid, isExact ? highest : highest + FirstZxids.Leap),
        };
    }

    /// <summary>How many of the oldest ids of deleted namespaces the catalog may forget.</summary>
    /// <param name="catalog">The catalog.</param>
    /// <param name="status">The silos' reports.</param>
    /// <param name="listed">All silos of the cluster. Each needs the ids to delete its folders.</param>
    public static int Forgettable(Catalog catalog, GridStatus status, IEnumerable<int> listed)
    {
        int swept = listed.Select(silo => Array.IndexOf(catalog.Deleted, status.Find(silo)?.SweptUpTo ?? 0) + 1)
            .DefaultIfEmpty().Min();
        int count = catalog.Deleted.Length;
        return Math.Max(0, Math.Max(count - MostIds, Math.Min(count - KeptIds, swept)));
    }

    private static EndReport? ReportOn(Tombstone ended, SiloReport silo) =>
        Array.Find(silo.Ended ?? [], report => report.Space == ended.Id);
}
