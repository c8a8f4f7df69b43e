using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Runtime.Backup;

/// <summary>
/// Writes what the group has decided to an archive, on schedule: snapshots, and all entries between them. Each member
/// has an archiver, and they coordinate through the archive itself. The one that wrote last continues, preferably a
/// follower. The others take over when nothing was written for an interval. If two write at the same time, they write
/// the same bytes, which does no harm.
/// </summary>
internal sealed class Archiver : IAsyncDisposable
{
    private const int PieceBytes = 8 << 20;
    private const int BacklogCheckMs = 60_000;

    // How much of the log one turn of the replica may read: as much as for a follower that is behind.
    private const int TurnBytes = 256 << 10;

    // How many entries before the archive's end the log keeps. They show that the archive belongs to this group.
    private const int Kept = 256;
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _snapshotPatience = TimeSpan.FromHours(1);
    private static readonly TimeSpan _logCheck = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _betweenLines = TimeSpan.FromHours(1);

    private readonly ReplicaHost _host;
    private readonly ISnapshotAdmin _snapshots;
    private readonly IBackupStore _store;
    private readonly BackupSettings _settings;
    private readonly ILogger _logger;
    private readonly BackupProgress _progress = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;
    private ArchiveFile? _newestPiece;
    private ArchiveFile? _removedBefore;
    private long _seen;
    private int _quietLooks;
    private bool _isFailing;
    private bool _isLogLetGo;
    private long _nextLineMs;

    private Archiver(
        ReplicaHost host, ISnapshotAdmin snapshots, IBackupStore store, BackupSettings settings, ILogger logger) =>
        (_host, _snapshots, _store, _settings, _logger) = (host, snapshots, store, settings, logger);

    private enum Duty
    {
        /// <summary>There is no leader, so this member cannot know.</summary>
        Unknown,

        /// <summary>Another member writes the backup.</summary>
        None,

        /// <summary>No line of the archive continues this group's history, so this member begins one.</summary>
        Begin,

        /// <summary>This member adds what is new.</summary>
        Continue,
    }

    /// <summary>The progress of the backups.</summary>
    public IEnumerable<Figure> Figures => _progress.Figures;

    /// <inheritdoc cref="BackupProgress.Age"/>
    public TimeSpan Age => _progress.Age;

    /// <summary>Starts to write backups.</summary>
    /// <param name="host">The running replica.</param>
    /// <param name="snapshots">Takes its snapshots.</param>
    /// <param name="store">Where backups go. The archiver disposes it.</param>
    /// <param name="settings">When to write backups, and how long to keep them.</param>
    /// <param name="logger">Receives failures.</param>
    public static Archiver Start(
        ReplicaHost host, ISnapshotAdmin snapshots, IBackupStore store, BackupSettings settings, ILogger logger)
    {
        var archiver = new Archiver(host, snapshots, store, settings, logger);
        archiver._running = Task.Run(archiver.RunAsync);
        return archiver;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _store.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        try
        {
            // The log must keep everything until it is known how far the archive reaches.
            await KeepLogFromAsync(0);
            // Members that start together take turns.
            int first = _host.IsLinked ? Random.Shared.Next(_settings.IntervalMs) : 0;
            await PauseAsync(first);
            while (true)
            {
                await TryLookAsync();
                await PauseAsync(_settings.IntervalMs);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or StorageException)
        {
            // The silo is stopping, or its replica has stopped and reported the reason itself.
        }
    }

    // The log grows meanwhile. So a long pause ends early if the backlog is large.
    private async Task PauseAsync(int ms)
    {
        do
        {
            await Task.Delay(Math.Min(ms, BacklogCheckMs), _stop.Token);
            ms -= BacklogCheckMs;
        }
        while (ms > 0 && _host.Directory.LogBytesAfter(new LogIndex(_progress.Zxid)) <= _settings.MaxLogBytes / 2);
    }

    private async Task TryLookAsync()
    {
        try
        {
            await LookAsync();
            if (_isFailing)
            {
                _isFailing = false;
                BackupLog.GoesOn(_logger, _settings.To);
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // A store's library may throw anything. That must not end the backups unseen.
            _progress.Failed();
            long now = Environment.TickCount64;
            if (!_isFailing || now >= _nextLineMs)
            {
                _isFailing = true;
                _nextLineMs = now + (long)_betweenLines.TotalMilliseconds;
                var age = TimeSpan.FromSeconds(Math.Round(_progress.Age.TotalSeconds));
                BackupLog.Fails(_logger, _settings.To, e.Message, _settings.IntervalMs / 1000.0, age);
            }

            await TryReleaseLogAsync(_progress.Zxid);
        }
    }

    // Returns the lines with their snapshots and their newest pieces, and the oldest pieces of one line.
    private async Task<IReadOnlyList<ArchiveLine>> ListAsync(string? after, string? withOldest)
    {
        var outline = new ArchiveOutline(withOldest);
        Task listing = WithinAsync(_patience, limit => _store.ListAsync(
            after,
            name =>
            {
                // A long listing may take its time, as long as it goes on.
                limit.CancelAfter(_patience);
                outline.Add(name);
            },
            limit.Token));
        // The listing may show that the archive has the backlog already. So the check comes late.
        await LimitLogDuringAsync(listing, _progress.Zxid, _patience);
        return outline.ToLines();
    }

    // After the name of the newest known piece come the newer pieces, the line's snapshots, and newer lines. That is
    // one request, where the whole archive takes dozens. Only if the own line is not found there is everything listed.
    private async Task<(Duty Duty, ArchiveLine? Own, long Applied)> FindOwnLineAsync()
    {
        IReadOnlyList<ArchiveLine> lines = await ListAsync(_newestPiece?.Name[..^1], withOldest: null);
        if (_newestPiece is { } known && !lines.Any(line => line.Name == known.Line && line.Pieces.Count > 0))
        {
            _newestPiece = null;
            return await FindOwnLineAsync();
        }

        (Duty duty, ArchiveLine? own, long applied) = await AskAsync(replica => Judge(replica, lines));
        if (duty == Duty.Begin && _newestPiece is not null)
        {
            _newestPiece = null;
            return await FindOwnLineAsync();
        }

        _newestPiece = duty == Duty.Unknown ? _newestPiece : own?.Pieces is [.., var newest] ? newest : null;
        return (duty, own, applied);
    }

    private async Task LookAsync()
    {
        (Duty duty, ArchiveLine? own, long applied) = await FindOwnLineAsync();
        if (duty == Duty.Unknown)
        {
            return;
        }

        _progress.Applied(applied);
        long archived = own?.LogEnd ?? 0;
        if (duty == Duty.Begin)
        {
            (own, archived) = await BeginAsync();
        }

        if (own is null)
        {
            // The line is ahead of this member, or not begun yet. This member may have to take it over later.
            await TryReleaseLogAsync(_progress.Zxid);
            return;
        }

        // A store that can be listed may still refuse uploads. So a log that was let go is kept again only after one.
        await KeepLogFromAsync(_isLogLetGo && duty == Duty.Continue ? null : archived - Kept);
        _progress.Reached(archived);
        if (duty != Duty.None)
        {
            await GoOnAsync(own, archived, applied);
        }

        _isLogLetGo = false;
    }

    // Runs in the replica's turn.
    private (Duty Duty, ArchiveLine? Own, long Applied) Judge(Replica replica, IReadOnlyList<ArchiveLine> lines)
    {
        long applied = replica.Machine.LastApplied;
        if (!replica.CanServe)
        {
            return (Duty.Unknown, null, applied);
        }

        ArchiveLine? own = lines
            .Where(line => line.Tip.Last <= applied && line.LogEnd >= replica.FirstReadable.Value)
            .OrderByDescending(static line => line.Tip.Last)
            .FirstOrDefault(line => line.Tip.Mark != 0 && line.Tip.Mark == LogMark.At(replica, line.Tip.Last).Hash);
        bool leads = replica.Raft.Role == RaftRole.Leader;
        if (own is null)
        {
            // Only the leader begins a line, so that there is only one. Without a command in the log, nobody could
            // recognise the line.
            return (leads && LogMark.At(replica, applied).Hash != 0 ? Duty.Begin : Duty.None, null, applied);
        }

        _quietLooks = own.Tip.Last == _seen ? _quietLooks + 1 : 0;
        _seen = own.Tip.Last;
        bool isMine = replica.IsAlone || _quietLooks >= (leads ? 2 : 1);
        return (isMine ? Duty.Continue : Duty.None, own, applied);
    }

    // Writes the piece first, because it is small. It shows the other members that the line exists and belongs to their
    // group.
    private async Task<(ArchiveLine Own, long Archived)> BeginAsync()
    {
        string line = ArchiveFile.Text(DateTimeOffset.UtcNow) + "-" + RandomNumberGenerator.GetHexString(4, true);
        BackupLog.Begins(_logger, _settings.To, line);
        // The log must keep the entries that are written while the first snapshot is uploaded.
        long first = await AskAsync(static replica =>
        {
            long from = Math.Max(replica.FirstReadable.Value, replica.Machine.LastApplied - Kept);
            replica.KeepLogFrom(new LogIndex(from));
            return from;
        });
        ArchiveFile piece = await PutPieceAsync(line, first)
            ?? throw new BackupException("The log has no entries yet.");
        ArchiveFile snapshot = await PutSnapshotAsync(line, piece.Last);
        return (ArchiveLine.OfFiles([piece, snapshot])[0], piece.Last);
    }

    private async Task GoOnAsync(ArchiveLine own, long archived, long applied)
    {
        DateTimeOffset now = LogMark.TimeOf(await AskAsync(static replica => replica.StampMs));
        Task adding = AddNewAsync(own, archived, applied, now);
        // Old files go even if an upload has failed, because the store may be full.
        await adding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Token.ThrowIfCancellationRequested();
        await Task.WhenAll(adding, LimitLogDuringAsync(RemoveOldAsync(own, now), _progress.Zxid, _logCheck));
    }

    // Newer entries wait for the next look. Otherwise steady writes would never leave time for a snapshot.
    private async Task AddNewAsync(ArchiveLine own, long archived, long applied, DateTimeOffset now)
    {
        while (archived < applied && await PutPieceAsync(own.Name, archived + 1) is { } piece)
        {
            archived = piece.Last;
            _progress.Reached(archived);
            // If the store is slower than the writers, the backlog keeps growing.
            if (!await TryReleaseLogAsync(archived))
            {
                await KeepLogFromAsync(archived - Kept);
            }
        }

        var interval = TimeSpan.FromMilliseconds(_settings.SnapshotIntervalMs);
        bool isSnapshotDue = own.Snapshots.Count == 0
            || (own.Snapshots[^1].Last < archived && own.Snapshots[^1].Time < now - interval);
        if (isSnapshotDue)
        {
            await PutSnapshotAsync(own.Name, archived);
        }
    }

    // Returns null if there is nothing new.
    private async Task<ArchiveFile?> PutPieceAsync(string line, long first)
    {
        List<Entry> entries = [];
        while (await AskAsync(replica => ReadSome(replica, first, entries)))
        {
            // The replica does other work in between.
        }

        if (entries.Count == 0)
        {
            return null;
        }

        long last = entries[^1].Index.Value;
        KeyValuePair<long, ulong>[] digests = [];
        LogMark mark = await AskAsync(replica =>
        {
            digests = DigestsOf(replica, first, last);
            return LogMark.At(replica, last);
        });
        var file = new ArchiveFile(line, first, last, mark.Time, mark.Hash);
        using MemoryStream content = new LogPiece(first, entries, digests).Encode();
        await PutAsync(file, content, _patience);
        return file;
    }

    // Runs in the replica's turn. Returns whether this piece can take more entries.
    private static bool ReadSome(Replica replica, long first, List<Entry> entries)
    {
        long next = first + entries.Count;
        long last = replica.Machine.LastApplied;
        if (next < replica.FirstReadable.Value)
        {
            // The log no longer has these entries. The next look finds that the line cannot continue.
            return false;
        }

        if (next <= last)
        {
            replica.ReadApplied(new LogIndex(next), new LogIndex(last), TurnBytes, entries);
        }

        return first + entries.Count - 1 < last
            && entries.Sum(static entry => (long)entry.Payload.Length) < PieceBytes;
    }

    private static KeyValuePair<long, ulong>[] DigestsOf(Replica replica, long first, long last) =>
    [
        .. replica.Machine.Digests.Digests.Where(digest => digest.Key >= first && digest.Key < last),
        .. Enumerable.Repeat(
            KeyValuePair.Create(last, replica.Machine.Digest), last == replica.Machine.LastApplied ? 1 : 0),
    ];

    private async Task<ArchiveFile> PutSnapshotAsync(string line, long archived)
    {
        // Otherwise each look would take a snapshot in vain, on a disk that is nearly full.
        await RequireRoomAsync(_host.Directory.NewestSnapshotBytes);
        Task<SnapshotDownload?> taking = _snapshots.TakeAsync(_stop.Token);
        await LimitLogDuringAsync(taking, archived, _logCheck);
        SnapshotDownload snapshot = await taking
            ?? throw new BackupException("No snapshot could be taken: the disk may be full, or too slow.");
        await using Stream content = snapshot.Content;
        LogMark mark = await AskAsync(replica => LogMark.At(replica, snapshot.Zxid));
        var file = new ArchiveFile(line, 0, snapshot.Zxid, mark.Time, mark.Hash);
        long length = content.Length;
        await LimitLogDuringAsync(PutAsync(file, content, _snapshotPatience), archived, _logCheck);
        BackupLog.SnapshotSent(_logger, file.Last, file.Name, length);
        return file;
    }

    private async Task PutAsync(ArchiveFile file, Stream content, TimeSpan patience)
    {
        long length = content.Length;
        await RequireRoomAsync(length);
        await WithinAsync(patience, limit => _store.PutAsync(file.Name, content, limit.Token));
        _progress.Sent(length);
        _seen = Math.Max(_seen, file.Last);
        _quietLooks = 0;
    }

    private Task RequireRoomAsync(long bytes) => _store is FolderStore folder
        ? WithinAsync(_patience, _ => folder.RequireRoomAsync(bytes, _host.Directory))
        : Task.CompletedTask;

    // Removes files only from this group's own line. Another line may be all that is left of an ensemble.
    private async Task RemoveOldAsync(ArchiveLine own, DateTimeOffset now)
    {
        // The newest file must confirm the time, because this member may not have compared its clock yet.
        DateTimeOffset confirmed = now < own.Tip.Time ? now : own.Tip.Time;
        DateTimeOffset since = confirmed.AddDays(-_settings.KeepDays);
        // Files become needless only when another snapshot is old enough to start from, so about once a day.
        ArchiveFile? first = own.Snapshots.LastOrDefault(one => one.Time <= since);
        if (_settings.KeepDays == 0 || first is null || first == _removedBefore)
        {
            return;
        }

        IReadOnlyList<ArchiveFile> old = (await ListAsync(null, own.Name))
            .FirstOrDefault(line => line.Name == own.Name)?.NotNeededSince(since) ?? [];
        foreach (ArchiveFile file in old)
        {
            await WithinAsync(_patience, limit => _store.DeleteAsync(file.Name, limit.Token));
        }

        _removedBefore = old.Count < ArchiveOutline.MostOld ? first : null;
        if (old.Count > 0)
        {
            BackupLog.Removed(_logger, old.Count, _settings.KeepDays);
        }
    }

    // The log keeps what is written during this work, which may take an hour.
    private async Task LimitLogDuringAsync(Task work, long archived, TimeSpan every)
    {
        while (true)
        {
            await work.WaitAsync(every).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (work.IsCompleted)
            {
                break;
            }

            await TryReleaseLogAsync(archived);
        }

        await work;
    }

    // Stops keeping the log if too much of it is not in the archive. Returns whether that is so.
    private async Task<bool> TryReleaseLogAsync(long archived)
    {
        long backlogBytes = _host.Directory.LogBytesAfter(new LogIndex(archived));
        if (backlogBytes <= _settings.MaxLogBytes)
        {
            return false;
        }

        if (!_isLogLetGo)
        {
            _isLogLetGo = true;
            BackupLog.LogLetGo(_logger, backlogBytes, _settings.To);
        }

        await KeepLogFromAsync(null);
        return true;
    }

    private async Task KeepLogFromAsync(long? index) => await AskAsync(replica =>
    {
        replica.KeepLogFrom(index is { } first ? new LogIndex(Math.Max(1, first)) : null);
        return true;
    });

    // What goes wrong with a backup must not stop the replica.
    private Task<T> AskAsync<T>(Func<Replica, T> question) => _host.LookAsync(question).WaitAsync(_stop.Token);

    // Limits the time, so that somebody notices a store that hangs. Some stores cannot be interrupted.
    private async Task WithinAsync(TimeSpan patience, Func<CancellationTokenSource, Task> work)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        limit.CancelAfter(patience);
        try
        {
            await work(limit).WaitAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!_stop.IsCancellationRequested)
        {
            throw new BackupException($"It did not answer for {patience.TotalSeconds} s.");
        }
    }
}
