using System.Text;
using Orleans.Coord.Tcp;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime;

/// <summary>The file with an ensemble's key, which only its owner may read.</summary>
internal static class OwnKey
{
    /// <summary>The key in a folder, for silos that were given none. The first call creates it.</summary>
    /// <exception cref="StartupException">The folder cannot be written, or is ZooKeeper's.</exception>
    public static string In(string folder)
    {
        string file = Path.GetFullPath(Path.Combine(folder, "ensemble.key"));
        if (new FileInfo(file) is { Exists: true, Length: > 0 })
        {
            return file;
        }

        if (ZooKeeperData.Refusal(folder) is { } refusal)
        {
            throw new StartupException(refusal);
        }

        try
        {
            new NativeDisk().CreateDirectory(Path.GetFullPath(folder));
            // A crash may have left it empty.
            File.Delete(file);
            Write(file);
            return file;
        }
        catch (DiskException e)
        {
            throw new StartupException(Refusal.Unusable(Path.GetFullPath(folder), e).Message, e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(
                $"The data directory {Path.GetFullPath(folder)} cannot be written ({e.Message}). Give this user write "
                + "permission and free space there, or choose another directory.", e);
        }
    }

    /// <summary>Writes a new key into a new file.</summary>
    /// <exception cref="IOException">The file exists already, or cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The folder may not be written.</exception>
    public static void Write(string file)
    {
        using FileStream stream = SecretFile.Open(file, new() { Mode = FileMode.CreateNew, Access = FileAccess.Write });
        stream.Write(Encoding.ASCII.GetBytes(EnsembleKey.NewText() + "\n"));
        DurableFile.Sync(stream);
        DurableFile.SyncName(file);
    }
}
