using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orleans.Coord.Gateway;
using Orleans.Coord.Server.Admin;
using Orleans.Coord.Wal;
using static Orleans.Coord.Gateway.FigureKind;

namespace Orleans.Coord.Server.Figures;

/// <summary>
/// The figures of disk, database, snapshots and certificates. It reads files, so the replica's turns must not use it.
/// </summary>
internal static class StorageFigures
{
    private const double MsPerSecond = 1000;

    // Anybody may ask for figures, and opening a certificate can take milliseconds.
    private static readonly ConcurrentDictionary<string, (byte[] Hash, DateTime End)> _ends = [];

    /// <summary>All these figures.</summary>
    public static IEnumerable<Figure> Of(
        DataDirectory directory, SiloSurroundings surroundings, SnapshotReport? snapshot, CoordSettings settings)
    {
        List<Figure> figures =
        [
            new("coord_log_bytes", Gauge, "Size of the log, including reserved space.", directory.LogBytes),
            new("coord_snapshot_bytes", Gauge, "Size of the stored snapshots.", directory.SnapshotBytes),
        ];
        if (snapshot is { TimestampMs: >= 0 })
        {
            double age = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - snapshot.TimestampMs;
            figures.Add(new("coord_snapshot_age_ms", Gauge, "Age of the newest snapshot.", Math.Max(0, age))
            {
                BaseName = "coord_snapshot_age_seconds", Scale = 1 / MsPerSecond,
            });
        }

        if (settings.Backup.To.Length > 0)
        {
            figures.Add(new("coord_backup_interval_ms", Gauge, "Time between two backups.", settings.Backup.IntervalMs)
            {
                BaseName = "coord_backup_interval_seconds", Scale = 1 / MsPerSecond,
            });
        }

        if (surroundings.IsStorageAnswering() is { } isAnswering)
        {
            figures.Add(new(
                "coord_storage_answering", Gauge, "1 if the database with the replicas answers.",
                isAnswering ? 1 : 0));
        }
        else
        {
            AddDisk(figures, surroundings, settings);
        }

        foreach ((string use, DateTime end) in Certificates(settings))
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

    /// <summary>The certificates that this silo shows, and when each one expires.</summary>
    public static IEnumerable<(string Use, DateTime End)> Certificates(CoordSettings settings)
    {
        ClientTlsSettings clients = settings.ClientTls;
        if (clients.Certificate.Length > 0)
        {
            if (EndOf(clients.Certificate, clients.Password) is { } end)
            {
                yield return ("clients", end);
            }
        }

        if (EndOf(settings.PeerTls.CertificateFile, "") is { } peers)
        {
            yield return ("members", peers);
        }
    }

    private static void AddDisk(List<Figure> figures, SiloSurroundings surroundings, CoordSettings settings)
    {
        try
        {
            long free = surroundings.Storage.Disk.FreeBytes(surroundings.Storage.Path);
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

    private static DateTime? EndOf(string file, string password)
    {
        if (file.Length == 0)
        {
            return null;
        }

        try
        {
            byte[] hash = SHA256.HashData(File.ReadAllBytes(file));
            if (!_ends.TryGetValue(file, out (byte[] Hash, DateTime End) known) || !hash.SequenceEqual(known.Hash))
            {
                using X509Certificate2 certificate = Path.GetExtension(file) is ".p12" or ".pfx"
                    ? X509CertificateLoader.LoadPkcs12FromFile(file, password.Length == 0 ? null : password)
                    : X509CertificateLoader.LoadCertificateFromFile(file);
                _ends[file] = known = (hash, certificate.NotAfter.ToUniversalTime());
            }

            return known.End;
        }
        catch (Exception e) when (e is IOException or CryptographicException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
