namespace Orleans.Coord.Wal;

/// <summary>Keeps a silo from beginning an empty tree in ZooKeeper's folder, where people expect znodes.</summary>
internal static class ZooKeeperData
{
    private const string Folder = "version-2";

    /// <summary>
    /// What to tell the operator if a folder on this machine has ZooKeeper's data and none of ours; otherwise null.
    /// </summary>
    public static string? Refusal(string path)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        string? dataDir = Directory.Exists(Path.Combine(full, Folder)) ? full
            : Path.GetFileName(full) == Folder && Directory.Exists(full) ? Path.GetDirectoryName(full)
            : null;
        return dataDir is null || DataDirectory.Exists(full) ? null
            : $"The data directory {path} is ZooKeeper's. A silo cannot serve its files, and would begin with an "
                + $"empty tree. Stop ZooKeeper, run `coord import --from-data {dataDir} --data NEW`, and start the "
                + "silo with `--data NEW` (docs/service/from-zookeeper.md). ZooKeeper's files are unchanged.";
    }
}
