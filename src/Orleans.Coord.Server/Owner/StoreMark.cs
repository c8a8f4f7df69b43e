using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Keeps a change of <c>Coord:Storage</c> from hiding the tree behind an empty one. The program marks its folder if the
/// log is in a database, because a later start may lack the settings to ask there.
/// </summary>
internal static class StoreMark
{
    private const string Name = "IN-DATABASE";

    /// <exception cref="StartupException">The folder says that the data are in the other place.</exception>
    public static void RequireSamePlace(CoordSettings settings)
    {
        string folder = Path.GetFullPath(settings.DataDirectory);
        string mark = Path.Combine(folder, Name);
        bool isOnDisk = DataDirectory.Exists(folder);
        if (settings.IsInStore && isOnDisk && !File.Exists(mark))
        {
            throw new StartupException(
                $"This member's data are in {folder}, but Coord:Storage is GrainStorage. The setting moves no data, "
                + "so the tree would be empty. Set Coord:Storage=Disk, or use an empty directory for a new group.");
        }

        if (!settings.IsInStore && !isOnDisk && File.Exists(mark))
        {
            throw new StartupException(
                "This silo's data are in a database, so the tree would be empty. Set Coord:Storage=GrainStorage and "
                + $"Coord:Database again. To start a new group instead, delete {mark}.");
        }
    }

    /// <summary>Creates the folder, with the mark.</summary>
    /// <exception cref="StartupException">The folder cannot be written.</exception>
    public static void Write(string folder)
    {
        try
        {
            Directory.CreateDirectory(folder);
            File.Open(Path.Combine(folder, Name), FileMode.OpenOrCreate, FileAccess.Read, FileShare.Read).Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"The folder {folder} cannot be written: {e.Message} Choose another --data.", e);
        }
    }
}
