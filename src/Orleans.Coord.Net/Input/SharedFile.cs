namespace Orleans.Coord;

/// <summary>A file that others may write, rename or delete while we read it.</summary>
internal static class SharedFile
{
    /// <summary>Opens it. On Windows, <see cref="File.OpenRead"/> would make the others fail, or fail itself.</summary>
    public static FileStream OpenRead(string path, int bufferBytes = 4096) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferBytes);
}
