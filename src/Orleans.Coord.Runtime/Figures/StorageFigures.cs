using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Wal;
using static Orleans.Coord.Gateway.FigureKind;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// The figures of disk, database, snapshots and certificates. It reads files, so the replica's turns must not use it.
/// </summary>
internal static class StorageFigures
{
    /// <summary>All these figures.</summary>
    public static IEnumerable<Figure> Of(
        DataDirectory directory, ReplicaStorage storage, SnapshotReport? snapshot, CoordSettings settings)
    {
        List<Figure> figures =
        [
            new("coord_log_bytes", Gauge, "Size of the log, including reserved space.", directory.LogBytes),
            new("coord_snapshot_bytes", Gauge, "Size of the stored snapshots.", directory.SnapshotBytes),
        ];
        if (snapshot is { TimestampMs: >= 0 })
        {
            double age = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - snapshot.TimestampMs;
            figures.Add(Figure.Duration("coord_snapshot_age_ms", "Age of the newest snapshot.", Math.Max(0, age)));
        }

        if (settings.Backup.To.Length > 0)
        {
            figures.Add(
                Figure.Duration("coord_backup_interval_ms", "Time between two backups.", settings.Backup.IntervalMs));
        }

        if (storage.Disk is RecordDisk { IsAnswering: var isAnswering })
        {
            figures.Add(new(
                "coord_storage_answering", Gauge, "1 if the database with the log answers.",
                isAnswering ? 1 : 0));
        }
        else
        {
            AddDisk(figures, storage, settings);
        }

        foreach ((string use, DateTime end) in CertificateEnds.Of(settings))
        {
            figures.Add(new(
                "coord_certificate_end", Gauge, "Expiry time of a certificate, seconds since 1970.",
                new DateTimeOffset(end).ToUnixTimeSeconds())
            {
                BaseName = "coord_certificate_expiry_timestamp_seconds", Label = ("use", use),
            });
        }

        return figures;
    }

    private static void AddDisk(List<Figure> figures, ReplicaStorage storage, CoordSettings settings)
    {
        try
        {
            long free = storage.Disk.FreeBytes(storage.Path);
            figures.Add(new("coord_disk_free_bytes", Gauge, "Free space on the disk of the data directory.", free));
            figures.Add(new(
                "coord_disk_reserve_bytes", Gauge, "Free space below which writes are refused, on top of the room for "
                    + "the next snapshot.",
                settings.DiskReserveBytes));
        }
        catch (DiskException)
        {
            // The figure is then missing, and the log says what is wrong with the disk.
        }
    }
}
