namespace Orleans.Coord.Migration.Import;

/// <summary>Files with a whole tree in them, including what access control lists protect.</summary>
internal static class PrivateFiles
{
    /// <summary>Opens one. If it is new, only its user and group can read it, as with a silo's data.</summary>
    public static FileStream Open(string path, FileMode mode, int bufferBytes)
    {
        var options = new FileStreamOptions
        {
            Mode = mode, Access = FileAccess.ReadWrite, Share = FileShare.None, BufferSize = bufferBytes,
        };
        if (!OperatingSystem.IsWindows() && mode != FileMode.Open)
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        }

        return new FileStream(path, options);
    }
}
