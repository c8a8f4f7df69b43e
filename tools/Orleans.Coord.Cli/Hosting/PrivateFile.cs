using Orleans.Coord.Wal;

namespace Orleans.Coord.Cli;

/// <summary>Files with keys, or with znodes that access control lists protect.</summary>
internal static class PrivateFile
{
    /// <summary>Opens an empty file for writing. If it is new, nobody else can read it at any moment.</summary>
    public static FileStream Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }

    /// <summary>Writes a file. An older file of that name stays until the new one is complete.</summary>
    public static async Task ReplaceAsync(string path, Func<Stream, Task> write)
    {
        // Pipes and devices have no length. They must not be replaced, and neither must a link such as /dev/stdout.
        if (new FileInfo(path) is not { Exists: true, LinkTarget: null, Length: > 0 } old)
        {
            await using FileStream direct = Create(path);
            await write(direct);
            DurableFile.Sync(direct);
            return;
        }

        // A file that is protected against writing must not be replaced either.
        File.OpenHandle(path, access: FileAccess.Write).Dispose();
        string partial = $"{path}.{Guid.NewGuid():N}.part";
        try
        {
            await using (FileStream output = Create(partial))
            {
                await write(output);
                DurableFile.Sync(output);
            }

            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(partial, old.UnixFileMode);
            }

            File.Move(partial, path, overwrite: true);
            DurableFile.SyncName(path);
        }
        finally
        {
            File.Delete(partial);
        }
    }
}
