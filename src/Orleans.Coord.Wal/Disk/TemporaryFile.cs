using System.Text;

namespace Orleans.Coord.Wal;

/// <summary>
/// A new file is written under a temporary name, and then gets its own. An operator may delete it meanwhile, because
/// temporary files look harmless.
/// </summary>
internal static class TemporaryFile
{
    // If the whole directory is gone, no attempt succeeds.
    private const int Attempts = 4;

    /// <summary>Replaces or creates a small ASCII file, durably. A crash leaves the old text or the new one.</summary>
    internal static void Replace(IDisk disk, string directory, string name, string text) => Publish(() =>
    {
        string path = Path.Combine(directory, name);
        string temporary = path + FileNames.Temporary;
        disk.Delete(temporary);
        using (IDiskFile file = disk.Create(temporary))
        {
            file.Write(0, Encoding.ASCII.GetBytes(text));
            file.Sync();
        }

        disk.Rename(temporary, path);
        disk.SyncDirectory(directory);
        return path;
    });

    /// <summary>Runs the steps that make a file and name it. Repeats them if the temporary file disappears.</summary>
    internal static T Publish<T>(Func<T> steps)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return steps();
            }
            catch (DiskException e) when (e.Error == DiskError.NotFound && attempt < Attempts
                && e.Path.EndsWith(FileNames.Temporary, StringComparison.Ordinal))
            {
                // Nothing that was acknowledged was in that file.
            }
        }
    }
}
