using System.Globalization;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// A stopped ZooKeeper's data directory: its newest whole snapshot, and the transactions after it. It is either read
/// completely, or refused with a message that names the file and what to do.
/// </summary>
internal static class ZooKeeperFiles
{
    private const string Subfolder = "version-2";
    private const int EpochBits = 32;

    // ZooKeeper's other files, besides snapshots and logs.
    private static readonly string[] Others = ["currentEpoch", "acceptedEpoch", "updatingEpoch"];

    /// <summary>Reads it.</summary>
    /// <param name="data">Where the snapshots are (<c>dataDir</c>).</param>
    /// <param name="logs">Where the transaction logs are (<c>dataLogDir</c>); null for the same folder.</param>
    /// <param name="leastZxid">The lowest zxid that the result may have.</param>
    /// <param name="ignoresDigest">Whether to report a difference from ZooKeeper's digest without refusing it.</param>
    /// <param name="progress">Shown to the operator.</param>
    /// <param name="seen">A zxid that the running ZooKeeper has shown. The files must reach it.</param>
    /// <exception cref="StartupException">There is nothing to read, it is damaged, or something is missing.</exception>
    public static ImportedTree Read(
        string data, string? logs, long leastZxid, bool ignoresDigest, ProgressLine progress, long seen = 0)
    {
        string snapshots = FolderOf(data);
        string transactions = FolderOf(logs ?? data);
        ReportUnknownFiles(snapshots, progress);
        var passedOver = new List<NumberedFile>();
        (NumberedFile? file, ZooKeeperSnapshot? snapshot) = ReadSnapshot(snapshots, passedOver, progress);
        bool hasLog = NumberedFile.All(transactions, "log.").Count > 0;
        if (file is null && !hasLog)
        {
            throw new StartupException($"{snapshots} has neither a snapshot nor a transaction log of ZooKeeper.");
        }

        TreeImport tree = snapshot?.Tree ?? new TreeImport();
        long zxid = file?.Zxid ?? 0;
        tree.Note(zxid, 0);
        var replay = new ZooKeeperReplay(tree, zxid, progress)
        {
            IsFromNothing = file is null,
            IgnoresDigest = ignoresDigest,
            UnreadSnapshots = passedOver,
        };
        if (snapshot?.Digest is { } digest)
        {
            replay.Expect(file!.Name, digest.Zxid, digest.Digest);
        }

        replay.Apply(transactions);
        foreach (NumberedFile passed in passedOver)
        {
            replay.Require(passed.Zxid, $"{passed.Name}, which cannot be read,");
        }

        if (snapshot is not null)
        {
            replay.Require(snapshot.LastZxid, file!.Name);
        }

        replay.Require(seen, "the running ZooKeeper");
        replay.Finish();
        bool isConfirmed = logs is not null && Path.GetRelativePath(snapshots, transactions) == ".";
        if (!hasLog && !isConfirmed)
        {
            RequireSavedSnapshot(snapshots, file!);
        }

        // The report's zxid cannot choose between servers, because one accepts an epoch before it has caught up.
        progress.Say($"the last transaction is 0x{replay.Stands:x}; in an ensemble, use the server with the highest");
        tree.Note(EpochOf(snapshots) << EpochBits, 0);
        return new ImportedTree(tree, leastZxid, replay.Compared);
    }

    /// <summary>The folder in which ZooKeeper keeps its files.</summary>
    /// <exception cref="StartupException">There is none.</exception>
    public static string FolderOf(string folder)
    {
        string inner = Path.Combine(folder, Subfolder);
        return Directory.Exists(inner) ? inner
            : Directory.Exists(folder) ? folder
            : throw new StartupException($"There is no folder {folder}.");
    }

    private static (NumberedFile? File, ZooKeeperSnapshot? Snapshot) ReadSnapshot(
        string folder, List<NumberedFile> passedOver, ProgressLine progress)
    {
        List<NumberedFile> files = NumberedFile.All(folder, "snapshot.");
        var reasons = new List<string>();
        for (int i = files.Count - 1; i >= 0; i--)
        {
            NumberedFile file = files[i];
            try
            {
                progress.Say($"reading {file.Name}");
                using FileStream raw = file.Open();
                using Stream content = file.Decompress(raw);
                return (file, ZooKeeperSnapshot.Read(content, read => progress.Show(read, raw.Position, raw.Length)));
            }
            catch (Exception e) when (e is InvalidDataException or IOException)
            {
                passedOver.Add(file);
                reasons.Add($"{file.Name}: {e.Message}");
                progress.Say($"{file.Name} is skipped: {e.Message}");
            }
        }

        return files.Count == 0
            ? (null, null)
            : throw new StartupException(
                $"No snapshot in {folder} is whole ({string.Join("; ", reasons)}). Take the data directory of another "
                + "server of the ensemble.");
    }

    // A snapshot looks complete without the log after it. That is right for one that somebody has saved. But a server
    // leaves several, or the empty one of its first start, or its epoch.
    private static void RequireSavedSnapshot(string folder, NumberedFile snapshot)
    {
        if (snapshot.Zxid == 0 || EpochOf(folder) > 0 || NumberedFile.All(folder, "snapshot.").Count > 1)
        {
            throw new StartupException(
                $"Data would be missing: there is no transaction log, so all writes after {snapshot.Name} would be "
                + "lost. Name ZooKeeper's dataLogDir with --from-logs. If there are no logs anywhere, confirm that "
                + $"with --from-logs {folder}");
        }
    }

    // Clients may have seen the zxid that begins an epoch, and no transaction has it.
    private static long EpochOf(string folder)
    {
        long epoch = 0;
        foreach (string name in Others)
        {
            string file = Path.Combine(folder, name);
            bool isNumber = long.TryParse(
                File.Exists(file) ? File.ReadAllText(file).Trim() : "0", NumberStyles.None,
                CultureInfo.InvariantCulture, out long number);
            epoch = isNumber && number <= int.MaxValue ? Math.Max(epoch, number) : epoch;
        }

        return epoch;
    }

    private static void ReportUnknownFiles(string folder, ProgressLine progress)
    {
        string[] known = [.. NumberedFile.All(folder, "snapshot.").Concat(NumberedFile.All(folder, "log."))
            .Select(static file => file.Name), .. Others];
        string[] others = [.. Directory.EnumerateFileSystemEntries(folder).Select(Path.GetFileName)
            .OfType<string>().Except(known).Order(StringComparer.Ordinal)];
        if (others.Length > 0)
        {
            progress.Say(
                $"{others.Length} other files in {folder} are not snapshots or logs, and are not read: "
                + string.Join(", ", others.Take(5)));
        }
    }
}
