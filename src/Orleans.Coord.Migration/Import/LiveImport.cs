using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>Imports from a live ZooKeeper once, or follows it until the operator ends the import.</summary>
internal sealed class LiveImport(
    string source, string[] auth, string? spoolFile, long leastZxid, ProgressLine progress)
{
    private const string NoDigest = "no digest of ZooKeeper's to compare";
    private const string StillChanges = "The source does not stop changing: stop its writers first.";
    private const int MaxPasses = 5;
    private static readonly TimeSpan _wordTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _tellEvery = TimeSpan.FromSeconds(30);

    private DateTime _toldAt;

    /// <summary>The source's data directory, for its last changes once it has stopped; null for none.</summary>
    public string? Data { get; init; }

    /// <summary>Where its logs are, if they are elsewhere.</summary>
    public string? Logs { get; init; }

    /// <summary>The root of the subtree that is read.</summary>
    public string Top { get; init; } = "/";

    /// <summary>Whether to report a difference from ZooKeeper's digest without refusing it.</summary>
    public bool IgnoresDigest { get; init; }

    /// <summary>Reads until nothing changes any more.</summary>
    /// <exception cref="StartupException">It cannot be read, or keeps changing.</exception>
    public ImportedTree Read() => FromWire(ReadTree(), NoDigest);

    /// <summary>The same, with ephemeral znodes.</summary>
    /// <exception cref="StartupException">It cannot be read, or keeps changing.</exception>
    public TreeImport ReadTree()
    {
        using LiveMirror mirror = OpenMirror();
        using LiveZooKeeper live = Open(mirror);
        return ReadUntilQuiet(live, mirror)
            ? mirror.Tree
            : throw new StartupException(StillChanges + " Then run the command again. It continues where it stopped.");
    }

    /// <summary>Follows the source until told to finish, then reads its last changes.</summary>
    /// <param name="signal">The operator's signal.</param>
    /// <exception cref="StartupException">The last changes are not available.</exception>
    public ImportedTree Follow(FinishSignal signal)
    {
        using LiveMirror mirror = OpenMirror();
        while (true)
        {
            FollowUntilTold(mirror, signal);
            progress.Say("finishing");
            if (ReadLast(mirror) is { } tree)
            {
                return tree;
            }

            progress.Say(StillChanges + " The mirror continues to follow. Tell it to finish again later");
            signal.Reset();
        }
    }

    private void FollowUntilTold(LiveMirror mirror, FinishSignal signal)
    {
        bool isLost = false;
        while (!signal.IsGiven)
        {
            try
            {
                using LiveZooKeeper live = Open(mirror);
                while (!signal.IsGiven)
                {
                    FollowOnce(live, mirror, signal);
                    isLost = false;
                }
            }
            catch (Exception e) when (e is IOException || (e is StartupException && mirror.Zxid > 0 && !mirror.IsAhead))
            {
                if (!isLost)
                {
                    progress.Say(
                        $"{e.Message.TrimEnd('.')}; trying again until the server is back, or until you tell the "
                        + "mirror to finish");
                }

                isLost = true;
                signal.Wait(_pause);
            }
        }
    }

    private LiveZooKeeper Open(LiveMirror mirror)
    {
        ZooKeeperConnection connection = LiveZooKeeper.Connect(source, auth);
        if (LiveZooKeeper.KnowsMultiRead(connection))
        {
            return new(connection, mirror, Top, progress) { UsesMultiRead = true };
        }

        connection.Dispose();
        return new(LiveZooKeeper.Connect(source, auth), mirror, Top, progress);
    }

    private LiveMirror OpenMirror()
    {
        LiveMirror mirror = LiveMirror.Open(spoolFile);
        if (mirror.Paths.Count > 0)
        {
            progress.Say($"{mirror.Paths.Count} znodes were read before; continuing");
        }

        if (ZooKeeperConnection.TryParse(source, out string host, out ushort port))
        {
            var settings = new ConnectionSettings { Servers = [new(host, port)], WordTimeout = _wordTimeout };
            mirror.Expected = CountZnodes(
                FourLetterWords.TryAskAsync(settings, settings.Servers[0], "srvr", default).GetAwaiter().GetResult());
        }

        return mirror;
    }

    private static long CountZnodes(string? answer)
    {
        const string Key = "Node count: ";
        string? line = answer?.Split('\n').FirstOrDefault(line => line.StartsWith(Key, StringComparison.Ordinal));
        return line is not null && long.TryParse(line[Key.Length..], out long count) ? count : 0;
    }

    private void FollowOnce(LiveZooKeeper live, LiveMirror mirror, FinishSignal signal)
    {
        long started = Environment.TickCount64;
        bool isFirst = mirror.Zxid == 0;
        long changes = live.Pass();
        mirror.Expected = mirror.Tree.Count;
        var took = TimeSpan.FromMilliseconds(Environment.TickCount64 - started);
        if (isFirst || DateTime.UtcNow - _toldAt > _tellEvery)
        {
            _toldAt = DateTime.UtcNow;
            progress.Say(
                $"in step with {source} at zxid 0x{mirror.Zxid:x}: {mirror.Tree.Count} znodes, {changes} of them new "
                + $"in a pass of {took.TotalSeconds:0.0} s; {FinishSignal.HowTo}");
        }

        // The pause leaves most of the time to the source.
        signal.Wait(TimeSpan.FromSeconds(
            Math.Clamp((took * 4).TotalSeconds, _pause.TotalSeconds, _longestPause.TotalSeconds)));
    }

    // Null while the source keeps changing.
    private ImportedTree? ReadLast(LiveMirror mirror)
    {
        try
        {
            using LiveZooKeeper live = Open(mirror);
            return ReadUntilQuiet(live, mirror) ? FromWire(mirror.Tree, NoDigest) : null;
        }
        catch (Exception e) when (e is StartupException or IOException && !IsAnswering())
        {
            return Data is not null || Logs is not null
                ? ReadFiles(mirror)
                : throw new StartupException(
                    $"{e.Message.TrimEnd('.')}. What it wrote after zxid 0x{mirror.Zxid:x} may be missing. Start "
                    + "ZooKeeper again, or pass its data directory with --from-data. The next run continues where this "
                    + "one stopped.", e);
        }
    }

    // ZooKeeper's replies do not show a znode's kind. Only its digest can prove that none was lost.
    private ImportedTree FromWire(TreeImport tree, string compared)
    {
        progress.Say(
            "containers and znodes with a time to live have become persistent, because ZooKeeper does not show them "
            + "to clients. If you have some, import from its files instead");
        return new ImportedTree(tree, leastZxid, compared);
    }

    private bool IsAnswering()
    {
        try
        {
            LiveZooKeeper.Connect(source, []).Dispose();
            return true;
        }
        catch (StartupException)
        {
            return false;
        }
    }

    // What was read is like a ZooKeeper snapshot taken while serving. The log has the rest.
    private ImportedTree ReadFiles(LiveMirror mirror)
    {
        string folder = ZooKeeperFiles.FolderOf(Logs ?? Data!);
        long seen = mirror.Tree.LastZxid;
        try
        {
            progress.Say($"{source} has stopped: reading what it wrote after zxid 0x{mirror.Zxid:x} from {folder}");
            List<NumberedFile> snapshots = NumberedFile.All(ZooKeeperFiles.FolderOf(Data ?? Logs!), "snapshot.");
            var replay = new ZooKeeperReplay(mirror.Tree, mirror.Zxid, progress)
            {
                IgnoresDigest = IgnoresDigest,
                HasHidden = mirror.HasHidden,
                IsFromNothing = mirror.Zxid == 0,
                UnreadSnapshots = snapshots,
            };
            replay.Apply(folder);
            replay.RequireLogged(seen, source);
            snapshots.ForEach(snapshot => replay.Require(snapshot.Zxid, snapshot.Name));
            replay.Finish();
            return replay.IsConfirmed
                ? new ImportedTree(mirror.Tree, leastZxid, replay.Compared)
                : FromWire(mirror.Tree, replay.Compared);
        }
        catch (StartupException e) when (Data is not null)
        {
            progress.Say($"{e.Message} Reading the whole directory instead");
            return ZooKeeperFiles.Read(Data, Logs, leastZxid, IgnoresDigest, progress, seen);
        }
    }

    private bool ReadUntilQuiet(LiveZooKeeper live, LiveMirror mirror)
    {
        for (int pass = 1; pass <= MaxPasses; pass++)
        {
            long changes = live.Pass();
            if (changes == 0)
            {
                progress.Say($"pass {pass}: nothing has changed; {mirror.Tree.Count} znodes at zxid 0x{mirror.Zxid:x}");
                return true;
            }

            progress.Say($"pass {pass}: {changes} znodes were new or had changed; reading what changed meanwhile");
        }

        return false;
    }
}
