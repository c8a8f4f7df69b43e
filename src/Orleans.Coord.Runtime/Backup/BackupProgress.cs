using Orleans.Coord.Gateway;
using static Orleans.Coord.Gateway.FigureKind;

namespace Orleans.Coord.Runtime.Backup;

/// <summary>The progress of the backups, for figures. Only the archiver writes it. Any thread may read it.</summary>
internal sealed class BackupProgress
{
    private const int MaxLooks = 1000;

    // The newest applied entry at moments that the archive has not reached yet.
    private readonly Queue<(long TimeMs, long Applied)> _looks = new();
    private long _wholeMs = Environment.TickCount64;
    private long _zxid;
    private long _bytes;
    private long _failures;

    /// <summary>
    /// The age of the newest state in the archive. Before there is one, the time since the archiver started.
    /// </summary>
    public TimeSpan Age => TimeSpan.FromMilliseconds(Environment.TickCount64 - Volatile.Read(ref _wholeMs));

    /// <summary>The newest entry that the archive is known to have.</summary>
    public long Zxid => Volatile.Read(ref _zxid);

    /// <summary>The figures.</summary>
    public IEnumerable<Figure> Figures =>
    [
        Figure.Duration("coord_backup_age_ms", "Age of the newest state in the backup.", Age.TotalMilliseconds),
        new("coord_backup_zxid", Gauge, "Newest entry in the backup.", Zxid),
        new(
            "coord_backup_sent_bytes", Counter, "Bytes that this member has written to the backup.",
            Volatile.Read(ref _bytes)),
        new("coord_backup_failures", Counter, "Failed attempts to write the backup.",
            Volatile.Read(ref _failures)),
    ];

    /// <summary>Notes the newest entry that is applied now.</summary>
    public void Applied(long index)
    {
        if (_looks.Count < MaxLooks)
        {
            _looks.Enqueue((Environment.TickCount64, index));
        }
    }

    /// <summary>Notes that the archive has all entries up to this one.</summary>
    public void Reached(long index)
    {
        Volatile.Write(ref _zxid, index);
        while (_looks.TryPeek(out (long TimeMs, long Applied) look) && look.Applied <= index)
        {
            Volatile.Write(ref _wholeMs, look.TimeMs);
            _looks.Dequeue();
        }
    }

    /// <summary>Counts bytes that were sent.</summary>
    public void Sent(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Counts a failed attempt to write the backup.</summary>
    public void Failed() => Interlocked.Increment(ref _failures);
}
