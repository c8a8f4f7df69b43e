using Orleans.Coord.Wal;

namespace Orleans.Coord.Cli;

/// <summary>Files with keys, or with znodes that access control lists protect.</summary>
internal static class PrivateFile
{
    /// <summary>Opens an empty file for writing. If it is new, nobody else can read it at any moment.</summary>
    public static FileStream Create(string path) =>
        SecretFile.Open(path, new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write });

    /// <summary>Opens a file for reading and writing. If it is new, nobody else can read it at any moment.</summary>
    public static FileStream Open(string path, FileMode mode, int bufferBytes) => SecretFile.Open(
        path, new() { Mode = mode, Access = FileAccess.ReadWrite, Share = FileShare.None, BufferSize = bufferBytes });

    /// <summary>Opens a temporary file, which is gone when it is closed, or when the process is killed.</summary>
    public static FileStream Temporary()
    {
        string path = Path.Combine(Path.GetTempPath(), $"coord-{Guid.NewGuid():N}");
        FileStream file = SecretFile.Open(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Options = OperatingSystem.IsWindows() ? FileOptions.DeleteOnClose : FileOptions.None,
        });
        if (!OperatingSystem.IsWindows())
        {
            File.Delete(path);
        }

        return file;
    }

    /// <summary>Checks before long work that a file can be created at this path afterwards.</summary>
    /// <exception cref="CliException">The path is a folder, or its folder does not exist.</exception>
    public static void RequireFolder(string path)
    {
        if (path.Length == 0 || Directory.Exists(path))
        {
            throw CliException.Usage($"'{path}' is not the name of a file.");
        }

        if (Path.GetDirectoryName(Path.GetFullPath(path)) is var folder && !Directory.Exists(folder))
        {
            throw new CliException($"There is no folder {folder}.");
        }
    }

    /// <summary>
    /// Whether there is an older file that <see cref="ReplaceAsync"/> keeps until the new one is complete. Pipes and
    /// devices have no length. They must not be replaced, and neither must a link such as /dev/stdout.
    /// </summary>
    public static bool IsReplacedWhole(string path) =>
        new FileInfo(path) is { Exists: true, LinkTarget: null, Length: > 0 };

    /// <summary>Writes a file. An older file of that name stays until the new one is complete.</summary>
    public static async Task ReplaceAsync(string path, Func<Stream, Task> write)
    {
        if (!IsReplacedWhole(path))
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
                File.SetUnixFileMode(partial, File.GetUnixFileMode(path));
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
