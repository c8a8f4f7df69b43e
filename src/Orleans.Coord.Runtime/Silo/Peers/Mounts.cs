namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// A data directory whose disk is not mounted yet looks like one whose disk was wiped. But it lies below fewer mounts
/// than the directories of the other members do.
/// </summary>
internal static class Mounts
{
    /// <summary>How many mount points lead to a folder, the root included. The folder need not exist.</summary>
    public static int Above(string folder)
    {
        string path = WithSeparator(WithoutLinks(new DirectoryInfo(folder)));
        return Environment.GetLogicalDrives().Select(WithSeparator).Distinct()
            .Count(mount => path.StartsWith(mount, StringComparison.Ordinal));
    }

    private static string WithoutLinks(DirectoryInfo folder) =>
        folder.LinkTarget is not null ? folder.ResolveLinkTarget(returnFinalTarget: true)!.FullName
        : folder.Parent is { } parent ? Path.Combine(WithoutLinks(parent), folder.Name)
        : folder.FullName;

    private static string WithSeparator(string path) =>
        Path.EndsInDirectorySeparator(path) ? path : path + Path.DirectorySeparatorChar;
}
