using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Backup;

/// <summary>Backups in a folder, which may be on another machine and mounted here.</summary>
internal sealed class FolderStore(string folder) : IBackupStore
{
    private const string Unfinished = ".part";
    private const int MostCalls = 16;
    private static readonly TimeSpan _abandonedAfter = TimeSpan.FromDays(1);

    private int _calls;
    private volatile bool _isWriter;

    /// <inheritdoc/>
    public Task ListAsync(string? after, Action<string> found, CancellationToken cancellationToken) => Doing(async () =>
    {
        CheckThere();
        // A mounted disk has a folder that only root may read.
        IEnumerable<string> lines =
            Directory.EnumerateDirectories(folder).Where(static line => Path.GetFileName(line) != "lost+found");
        foreach (string file in lines.Append(folder).SelectMany(Directory.EnumerateFiles))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (!file.EndsWith(Unfinished, StringComparison.Ordinal))
            {
                string name = Path.GetRelativePath(folder, file).Replace(Path.DirectorySeparatorChar, '/');
                if (string.CompareOrdinal(name, after) > 0)
                {
                    found(name);
                }
            }
            else if (_isWriter && IsAbandoned(file))
            {
                // It may belong to another user. That must not stop the backups.
                await Task.Run(() => File.Delete(file), CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return true;
    });

    /// <summary>Makes sure that a file of so many bytes leaves room for the log, if the two share a disk.</summary>
    /// <exception cref="BackupException">It does not, or the folder cannot be used.</exception>
    public Task RequireRoomAsync(long bytes, DataDirectory data) => Doing(() =>
    {
        CheckThere();
        (DriveInfo own, DriveInfo others) = (new(folder), new(data.Path));
        // .NET does not name a path's device. Two disks count as one if their size is equal and both lack room.
        long free = Math.Max(own.AvailableFreeSpace, others.AvailableFreeSpace);
        return own.TotalSize != others.TotalSize || free - bytes >= 2 * data.ReserveBytes
            ? Task.FromResult(true)
            : throw new BackupException(
                $"The folder {folder} seems to share a disk with the log, which needs the remaining space. Move the "
                + "backups to another disk, or free space.");
    });

    /// <inheritdoc/>
    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) => Doing(async () =>
    {
        CheckThere();
        string path = Path.Combine(folder, name);
        // Two members may write the same file at once. One must not publish what the other is still writing.
        string partial = $"{path}.{Guid.NewGuid():N}{Unfinished}";
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        try
        {
            await using (FileStream file = SecretFile.Open(partial, options, UnixFileMode.GroupRead))
            {
                await content.CopyToAsync(file, cancellationToken);
                DurableFile.Sync(file);
            }

            File.Move(partial, path, overwrite: true);
            DurableFile.SyncName(path);
            DurableFile.SyncName(Path.GetDirectoryName(path)!);
            _isWriter = true;
            return true;
        }
        catch
        {
            // Each attempt has its own file, so failed ones would fill the store.
            File.Delete(partial);
            throw;
        }
    });

    /// <inheritdoc/>
    public Task GetAsync(string name, Stream target, CancellationToken cancellationToken) => Doing(async () =>
    {
        await using FileStream file = SharedFile.OpenRead(Path.Combine(folder, name));
        await file.CopyToAsync(target, cancellationToken);
        return true;
    });

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancellationToken) => Doing(() =>
    {
        File.Delete(Path.Combine(folder, name));
        return Task.FromResult(true);
    });

    /// <inheritdoc/>
    public void Dispose()
    {
        // Nothing is held open.
    }

    // A member that crashed during an upload has left this file behind.
    private static bool IsAbandoned(string file) =>
        Guid.TryParseExact(Path.GetExtension(file[..^Unfinished.Length]).TrimStart('.'), "N", out _)
        && File.GetLastWriteTimeUtc(file) < DateTime.UtcNow - _abandonedAfter;

    // Never creates the folder: if a mount is missing, backups would fill this machine's disk instead.
    private void CheckThere()
    {
        if (!Directory.Exists(folder))
        {
            throw new BackupException($"There is no folder {folder}. Create it, or mount it.");
        }
    }

    // A disk on another machine may hang, and block the thread that uses it.
    private async Task<T> Doing<T>(Func<Task<T>> work)
    {
        try
        {
            return Interlocked.Increment(ref _calls) <= MostCalls
                ? await Task.Run(work)
                : throw new BackupException(
                    $"The folder {folder} has not answered {MostCalls} earlier calls. Repair its disk or mount.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"The folder {folder} cannot be used: {e.Message.TrimEnd('.')}.", e);
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
        }
    }
}
