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
}
