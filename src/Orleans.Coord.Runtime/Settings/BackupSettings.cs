namespace Orleans.Coord.Runtime;

/// <summary>The settings of section <c>Coord:Backup</c>: backups on schedule.</summary>
internal sealed record BackupSettings
{
    /// <summary>The ways that have S3's library. It is too large to bring into every application.</summary>
    internal const Ways WaysWithS3 = Ways.Program | Ways.Standalone;

    [Setting(
        "Where to store backups: an existing folder that all members share, or `s3://BUCKET/PREFIX` in the ways that "
        + "take `Backup:S3Endpoint`. Must be the same on all members, and different for each ensemble. By default "
        + "there are no backups; see `docs/service/backup.md`",
        Ways = Ways.Disks)]
    public string To { get; init; } = "";

    [Setting(
        "How often the newest part of the log is added to the backup",
        Min = 100, Max = 86_400_000, Unit = "ms", Ways = Ways.Disks)]
    public int IntervalMs { get; init; } = 60_000;

    [Setting(
        "How often a whole snapshot is added to the backup. A restore reads one snapshot and the log after it",
        Min = 100, Max = int.MaxValue, Unit = "ms", Ways = Ways.Disks)]
    public int SnapshotIntervalMs { get; init; } = 86_400_000;

    [Setting(
        "How many days back you can restore any point in time. Files that this does not need are deleted. 0 keeps "
        + "everything",
        Min = 0, Max = 36_500, Ways = Ways.Disks)]
    public int KeepDays { get; init; } = 14;

    [Setting(
        "How much log a member keeps for the backup while the backup cannot be written, or is too slow. Beyond this "
        + "limit, the backup gets a gap",
        Min = 64L << 20, Max = 1L << 40, Unit = "bytes", Ways = Ways.Disks)]
    public long MaxLogBytes { get; init; } = 1L << 30;

    [Setting(
        "The address of an S3-compatible store, `https://HOST:PORT`. By default it is Amazon's", Ways = WaysWithS3)]
    public string S3Endpoint { get; init; } = "";
}
