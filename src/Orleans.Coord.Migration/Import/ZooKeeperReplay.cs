using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// Brings a tree from the zxid at which it was read, or at which reading began, to the end of ZooKeeper's transaction
/// logs. It refuses to leave anything out: the logs must continue without a hole, and explain everything that is
/// missing in the tree.
/// </summary>
/// <param name="tree">The tree.</param>
/// <param name="from">The zxid after which changes may be missing; 0 for all.</param>
/// <param name="progress">Shown to the operator.</param>
internal sealed class ZooKeeperReplay(TreeImport tree, long from, ProgressLine progress)
{
    private const int EpochBits = 32;
    private const int MaxNamed = 3;

    private readonly long _from = from;
    private readonly TreeReplay _replay = new(tree);
    private readonly SortedDictionary<long, (string Source, ulong Digest)> _expected = [];
    private (long Zxid, ulong Digest)? _lastDigest;
    private string _compared = "no digest of ZooKeeper's to compare";
    private long _lastLogged;
    private long _repeated;
    private long _skipped;
    private long _applied;

    /// <summary>Everything up to this zxid is applied.</summary>
    public long Stands { get; private set; } = from;

    /// <summary>The result of comparing ZooKeeper's digests.</summary>
    public string Compared => _compared;

    /// <summary>Whether the last of ZooKeeper's digests was that of the tree.</summary>
    public bool IsConfirmed { get; private set; }

    /// <summary>Whether there was no tree to begin with. The log must then be a new ZooKeeper's.</summary>
    public bool IsFromNothing { get; init; }

    /// <summary>Whether to report a difference from ZooKeeper's digest without refusing it.</summary>
    public bool IgnoresDigest { get; init; }

    /// <summary>The server's other snapshots. Each proves that its zxid existed, so no log may skip it.</summary>
    public IReadOnlyList<NumberedFile> UnreadSnapshots { get; init; } = [];

    /// <summary>The tree must have this digest once it reaches a zxid.</summary>
    public void Expect(string source, long zxid, ulong digest)
    {
        if (zxid >= Stands)
        {
            _expected[zxid] = (source, digest);
            CompareExpected(source);
        }
    }

    /// <summary>Whether something that stays behind could not be read, so that no digest can match.</summary>
    public bool HasHidden { get; init; }

    /// <summary>Applies what the logs of a folder have above <see cref="Stands"/>.</summary>
    /// <exception cref="StartupException">They do not continue from there, or one cannot be read.</exception>
    public void Apply(string folder)
    {
        List<NumberedFile> files = NumberedFile.All(folder, "log.");
        foreach (NumberedFile odd in files.Where(static file => file.Suffix.Length > 0))
        {
            progress.Say($"{odd.Name} is skipped: ZooKeeper does not read logs with the ending {odd.Suffix}");
        }

        files.RemoveAll(static file => file.Suffix.Length > 0);
        if (files.Count == 0)
        {
            progress.Say($"{folder} has no transaction log: if dataLogDir is elsewhere, name it with --from-logs");
            return;
        }

        // Anything below a log's name is in earlier logs. So reading starts with the last log that begins below.
        int first = Math.Max(0, files.FindLastIndex(file => file.Zxid <= Stands + 1));
        var transactions = new ZooKeeperTransactions(_replay);
        foreach (NumberedFile file in files[first..])
        {
            progress.Say($"reading {file.Name}");
            Reading(file, () => Apply(file, transactions));
        }

        progress.Say(
            $"{_applied} transactions after 0x{_from:x}: {transactions.Changes} changes, {transactions.Sessions} of "
            + $"sessions, {transactions.Refused} refused by ZooKeeper, {transactions.LeftBehind} of its own members; "
            + $"{_replay.AlreadyCreated + _replay.AlreadyDeleted + _replay.Overtaken} changes were there already, "
            + $"{_repeated} transactions were repeated, {_skipped} zxids are unused");
        if (_lastDigest is { } last)
        {
            Compare("the last transaction", last.Zxid, last.Digest);
        }
    }

    /// <summary>Refuses the result if anything is missing.</summary>
    /// <exception cref="StartupException">The message says what is missing, and what to do.</exception>
    public void Finish()
    {
        if (_replay.Unexplained is { } lost)
        {
            throw Missing(
                $"the log changes {_replay.UnexplainedCount} znodes that do not exist, first {lost.Path} with zxid "
                + $"0x{lost.Zxid:x}");
        }

        byte[][] without = [.. tree.WithoutAcl];
        if (without.Length > 0)
        {
            IEnumerable<string> named = without.Take(MaxNamed).Select(Encoding.UTF8.GetString);
            throw Missing(
                $"the snapshot was taken while ZooKeeper served, and lacks the access control lists of "
                + $"{without.Length} znodes, for instance {string.Join(", ", named)}; the log should have them");
        }

        foreach ((long zxid, (string source, _)) in _expected)
        {
            Require(zxid, source);
            progress.Say($"{source} has a digest of zxid 0x{zxid:x}, which no transaction has: it is not compared");
        }
    }

    /// <summary>Refuses the result if the log does not reach a zxid.</summary>
    /// <param name="zxid">The zxid.</param>
    /// <param name="source">What shows that it existed.</param>
    /// <exception cref="StartupException">The log ends before it.</exception>
    public void Require(long zxid, string source) => Require(zxid, source, Stands);

    /// <summary>Does the same if the tree did not come from the log's own folder, and so proves nothing.</summary>
    /// <exception cref="StartupException">The log ends before the zxid.</exception>
    public void RequireLogged(long zxid, string source) => Require(zxid, source, _lastLogged);

    private static void Require(long zxid, string source, long end)
    {
        // A leader begins its epoch with a zxid that no transaction has.
        bool isBeginning = (uint)zxid == 0 && zxid >> EpochBits > end >> EpochBits;
        if (zxid > end && !isBeginning)
        {
            throw Missing($"{source} has changes up to zxid 0x{zxid:x}, but the log ends with 0x{end:x}");
        }
    }

    private static StartupException Missing(string what) => new(
        $"Data would be missing: {what}. Name the folder of the logs with --from-logs if they are elsewhere, or take "
        + "the data directory of another server of the ensemble.");

    private static void Reading(NumberedFile file, Action read)
    {
        try
        {
            read();
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            throw new StartupException(
                $"{file.Path} cannot be read: {e.Message}. Take the data directory of another server of the ensemble.",
                e);
        }
    }

    private void Apply(NumberedFile file, ZooKeeperTransactions transactions)
    {
        using ZooKeeperLogFile log = ZooKeeperLogFile.Open(file.Path);
        bool isFirst = true;
        while (log.Next() is { } record)
        {
            Transaction header = ZooKeeperTransactions.ReadHeader(record);
            _lastLogged = Math.Max(_lastLogged, header.Zxid);
            if (header.Zxid <= Stands)
            {
                // This skips entries that a server has logged twice, not those before the snapshot.
                _repeated += header.Zxid > _from ? 1 : 0;
                tree.Note(header.Zxid, header.Time);
                continue;
            }

            CheckNext(file, header.Zxid, isFirst);
            isFirst = false;
            header = transactions.Apply(record);
            Stands = header.Zxid;
            _applied++;
            _lastDigest = header.Digest is { Version: ZooKeeperDigest.Version } digest
                ? (header.Zxid, digest.Value)
                : header.Type is OpCode.Error or OpCode.CreateSession ? _lastDigest : null;
            CompareExpected(null);
            progress.Show(tree.Count, log.Position, log.Length);
        }

        if (log.CutBytes > 0)
        {
            progress.Say(
                $"{file.Name} ends with {log.CutBytes} bytes of an unfinished transaction, which was never "
                + "acknowledged");
        }
    }

    // Zxids count up from 1 in each epoch. A file does not lose records in its middle, but whole files do get lost.
    private void CheckNext(NumberedFile file, long zxid, bool isFirstOfFile)
    {
        if (zxid > Stands + 1 && SnapshotBefore(zxid) is { } snapshot)
        {
            throw Missing($"{file.Name} leaps from zxid 0x{Stands:x} to 0x{zxid:x}, past {snapshot.Name}");
        }

        long epochs = (zxid >> EpochBits) - (Stands >> EpochBits);
        bool isNext = zxid == Stands + 1 || (epochs > 0 && (uint)zxid <= 1);
        if (isNext && !(IsFromNothing && Stands == 0 && epochs > 1))
        {
            return;
        }

        if (isFirstOfFile)
        {
            string before = Stands == 0 ? "there is no snapshot" : $"the data before it ends with 0x{Stands:x}";
            throw Missing($"{file.Name} continues with zxid 0x{zxid:x}, but {before}");
        }

        _skipped += zxid - Stands - 1;
    }

    // A follower that gets a snapshot from its leader does not log the transactions in it.
    private NumberedFile? SnapshotBefore(long zxid) =>
        UnreadSnapshots.FirstOrDefault(file => file.Zxid > Stands && file.Zxid < zxid && (uint)file.Zxid != 0);

    private void CompareExpected(string? source)
    {
        while (_expected.Count > 0 && _expected.First() is var next && next.Key == Stands)
        {
            _expected.Remove(next.Key);
            Compare(source ?? next.Value.Source, next.Key, next.Value.Digest);
        }
    }

    private void Compare(string source, long zxid, ulong digest)
    {
        if (HasHidden)
        {
            _compared = "ZooKeeper's digest is not compared, because some ephemeral znodes could not be read";
            return;
        }

        bool isSame = ZooKeeperDigest.IsOf(tree.Visit, digest);
        IsConfirmed = isSame;
        _compared = $"ZooKeeper's digest {digest:x} at zxid 0x{zxid:x} is {(isSame ? "the same" : "DIFFERENT")}";
        if (!isSame && !IgnoresDigest)
        {
            throw new StartupException(
                $"The tree that was read is not ZooKeeper's: at zxid 0x{zxid:x} its digest is "
                + $"{ZooKeeperDigest.Of(tree.Visit):x}, and {source} says {digest:x}. Take the data directory of "
                + "another server of the ensemble. If ZooKeeper's own log reports digest mismatches too, accept the "
                + "difference with --ignore-digest.");
        }
    }
}
