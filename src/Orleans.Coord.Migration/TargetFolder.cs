using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration;

/// <summary>
/// The one rule for a folder that import, export, restore or recover writes into. It may be new, or have other files
/// such as the <c>lost+found</c> of a mounted disk. It must be writable, and have no data of the kind to be written.
/// </summary>
internal static class TargetFolder
{
    /// <summary>Checks a folder for a silo's data.</summary>
    /// <returns>Its full path.</returns>
    /// <exception cref="StartupException">It cannot be used.</exception>
    public static string ForSilo(string path) => Check(path, "a silo's", static folder =>
        // Does not open the data. That would replace files, and their owner might no longer be the silo's user.
        DataDirectory.Exists(folder) || Has(folder, "snapshot-*") || Has(folder, "log-*.wal"));

    /// <summary>Checks a folder for ZooKeeper's data (<c>dataDir</c>).</summary>
    /// <returns>Its full path.</returns>
    /// <exception cref="StartupException">It cannot be used.</exception>
    public static string ForZooKeeper(string path) =>
        Check(path, "ZooKeeper's", static folder => Has(Path.Combine(folder, "version-2"), "*"));

    private static bool Has(string folder, string pattern) =>
        Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder, pattern).Any();

    private static string Check(string path, string whose, Func<string, bool> hasData)
    {
        string folder = !string.IsNullOrWhiteSpace(path)
            ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(path))
            : throw new StartupException("The name of the target folder is empty.");
        string existing = folder;
        while (!Path.Exists(existing) && Path.GetDirectoryName(existing) is { } parent)
        {
            existing = parent;
        }

        if (!Directory.Exists(existing))
        {
            throw new StartupException($"{existing} is not a folder.");
        }

        try
        {
            if (hasData(folder))
            {
                throw new StartupException(
                    $"{folder} is not empty: it holds {whose} data already, or those of an earlier attempt. Use "
                    + "another folder.");
            }

            // Reading may take an hour, and only then would the first write fail.
            File.Create(Path.Combine(existing, $".coord-{Guid.NewGuid():N}"), 1, FileOptions.DeleteOnClose).Dispose();
            return folder;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"The user {Environment.UserName} cannot write to {existing}: {e.Message}", e);
        }
    }
}
