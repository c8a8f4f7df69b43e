using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Runtime.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Removes the backups of a deleted namespace after <see cref="BackupSettings.KeepDays"/>. The catalog forgets it
/// sooner, so an empty file beside the backups remembers: <c>namespaces/deleted/DATE_NAME-ID</c>. Backups without such
/// a file stay, because they may be all that is left of a namespace.
/// </summary>
internal sealed partial class DeletedBackups(
    BackupSettings settings, Func<BackupSettings, IBackupStore> open, ILogger logger)
{
    private const string Notes = "deleted";
    private const int EveryMs = 3_600_000;

    private long _nextMs;

    /// <summary>Notes that a namespace was deleted today.</summary>
    public async Task NoteAsync(Space space, CancellationToken cancelled)
    {
        using IBackupStore store = Open("");
        string date = DateTime.UtcNow.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        await store.PutAsync($"{Notes}/{date}_{space.Name}-{space.Id:x}", new MemoryStream(), cancelled);
    }

    /// <summary>Once an hour, the silo that leads the root group removes what is due.</summary>
    public async Task RunOnceAsync(RootTree root, CancellationToken cancelled)
    {
        if (settings.KeepDays > 0 && Environment.TickCount64 >= _nextMs && await root.LeadsAsync(cancelled))
        {
            _nextMs = Environment.TickCount64 + EveryMs;
            // A mount may hang, and the silo must still stop.
            await Task.Run(() => RemoveAsync(cancelled), cancelled).WaitAsync(cancelled);
        }
    }

    private async Task RemoveAsync(CancellationToken cancelled)
    {
        foreach (string note in await ListAsync(Notes, cancelled))
        {
            if (NoteForm().Match(note) is { Success: true, Groups: var parts }
                && DateOnly.TryParse(parts[1].Value, CultureInfo.InvariantCulture, out DateOnly day)
                && day.AddDays(settings.KeepDays) < DateOnly.FromDateTime(DateTime.UtcNow))
            {
                string folder = parts[2].Value;
                using IBackupStore store = Open("");
                IReadOnlyList<string> files = await ListAsync(folder, cancelled);
                foreach (string file in files)
                {
                    await store.DeleteAsync($"{folder}/{file}", cancelled);
                }

                if (store is FolderStore && Directory.Exists(PlaceOf(folder)))
                {
                    Directory.Delete(PlaceOf(folder), recursive: true);
                }

                await store.DeleteAsync($"{Notes}/{note}", cancelled);
                GridLog.BackupsRemoved(logger, folder, settings.KeepDays);
            }
        }
    }

    private async Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancelled)
    {
        using IBackupStore store = Open(folder);
        return store is FolderStore && !Directory.Exists(PlaceOf(folder)) ? [] : await store.ListAsync(cancelled);
    }

    private string PlaceOf(string folder) => $"{settings.To.TrimEnd('/')}/namespaces/{folder}".TrimEnd('/');

    private IBackupStore Open(string folder) => open(settings with { To = PlaceOf(folder) });

    [GeneratedRegex(@"^(\d{4}-\d\d-\d\d)_([\w.-]+-[0-9a-f]+)$")]
    private static partial Regex NoteForm();
}
