using System.Net;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime;

/// <summary>
/// Keeps a member from beginning in a folder that will not last. On a network it would get the tree back from the
/// others after each restart, so nobody would notice until all members restart at once. An application's lone member
/// would begin empty at each deployment.
/// </summary>
internal static class LastingFolder
{
    /// <summary>Throws if a member on a network has a new data directory that will probably not last.</summary>
    /// <param name="settings">Those of a member with a disk, with the addresses that it listens on.</param>
    /// <param name="isInApplication">Whether the working directory is an application's, which may change.</param>
    /// <exception cref="StartupException">The folder will not last.</exception>
    public static void Require(CoordSettings settings, bool isInApplication)
    {
        if (!MustLast(settings) || !IsOnNetwork(settings))
        {
            return;
        }

        string? why = isInApplication && !Path.IsPathRooted(settings.DataDirectory)
            ? $"The data directory '{settings.DataDirectory}' is relative, so it is lost when the application is "
                + "deployed to another folder, or starts in one. Name an absolute path, such as /var/lib/myapp/coord."
            : WhyLost(settings);
        if (why is not null)
        {
            throw new StartupException($"{why} If the data may be lost, as in a test, set Coord:TemporaryData=true.");
        }
    }

    /// <summary>Why a new data directory's file system would lose it; null if it would not, or if it may.</summary>
    public static string? WhyLost(CoordSettings settings)
    {
        string folder = Path.GetFullPath(settings.DataDirectory);
        return !MustLast(settings) ? null : FileSystemOf(folder) switch
        {
            "tmpfs" or "ramfs" => $"The data directory {folder} is in memory, so it is lost when the machine "
                + "restarts. Name a folder on a disk.",
            "overlay" or "overlayfs" or "fuse.fuse-overlayfs" or "aufs" => $"The data directory {folder} is on "
                + "the container's own layer, so it is lost with the container. Mount a volume there.",
            _ => null,
        };
    }

    // A folder that has data always opens.
    private static bool MustLast(CoordSettings settings) =>
        !settings.TemporaryData && !DataDirectory.Exists(Path.GetFullPath(settings.DataDirectory));

    private static bool IsOnNetwork(CoordSettings settings) =>
        !IPAddress.IsLoopback(ListenAddress.Parse(settings).Address)
        || (settings.HasList && !ClusterList.Of(settings).Entries.All(static one => PeerSecurity.IsLoopback(one.Host)));

    // Null if the system does not tell. The start reports a folder that cannot be used when it opens that folder.
    private static string? FileSystemOf(string folder)
    {
        while (!Directory.Exists(folder) && Path.GetDirectoryName(folder) is { } parent)
        {
            folder = parent;
        }

        try
        {
            return OperatingSystem.IsLinux() ? new DriveInfo(folder).DriveFormat : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
