namespace Orleans.Coord;

/// <summary>Opens files that other users of the machine must not read.</summary>
internal static class SecretFile
{
    /// <summary>A new file is open only to its owner, and as far as <paramref name="further"/> says.</summary>
    public static FileStream Open(string path, FileStreamOptions options, UnixFileMode further = UnixFileMode.None)
    {
        if (!OperatingSystem.IsWindows() && options.Mode != FileMode.Open)
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | further;
        }

        return new FileStream(path, options);
    }
}
