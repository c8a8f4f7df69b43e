using System.Runtime.InteropServices;
using System.Text;

namespace Orleans.Coord.Tree;

/// <summary>
/// Quotas, kept where ZooKeeper keeps them. A subtree <c>/a</c> has a quota while
/// <c>/zookeeper/quota/a/zookeeper_limits</c> exists. Next to it, <c>zookeeper_stats</c> contains the number of znodes
/// and the bytes of their data. There is no other state. Without any quota, a write costs one more comparison.
/// </summary>
internal sealed class Quotas
{
    private readonly TreeCore _core;
    private readonly PathBuilder _paths = new();
    private readonly FolderTrail<Folder> _folders;

    // The entry for which the folders are known.
    private long _foldersAt;
    private Znode? _quotas;
    private bool _isQuotasLasting;

    // What is not in the statistics of this quota yet.
    private Znode? _counted;
    private long _countedBytes;
    private int _countedZnodes;

    public Quotas(TreeCore core)
    {
        _core = core;
        _folders = new FolderTrail<Folder>(Look);
    }

    /// <summary>How many writes a hard limit has refused since this replica started.</summary>
    public long Refusals { get; private set; }

    /// <summary>How many writes have exceeded a soft limit since this replica started.</summary>
    public long Warnings { get; private set; }

    /// <summary>Whether there may be a quota at all.</summary>
    public bool Exist => (_isQuotasLasting ? _quotas : FindQuotas()) is { ChildCount: > 0 };

    /// <summary>The first quotas, with their usage.</summary>
    public IEnumerable<QuotaReport> Reports()
    {
        if (!Exist)
        {
            yield break;
        }

        const int MostZnodes = 1000;
        const int MostPathBytes = 256 * 1024;
        long pathBytes = 0;
        foreach (Znode node in _quotas!.Value.SelfAndBelow(MostZnodes))
        {
            if (pathBytes < MostPathBytes && node.FindChild("zookeeper_limits"u8) is { } limitsNode)
            {
                pathBytes += node.PathLength;
                // The budget has no limits before the first entry after a start.
                QuotaFigures limits = FiguresOf(limitsNode, CoordLimits.MaxQuotaBytes);
                QuotaFigures usage = node.FindChild("zookeeper_stats"u8) is { } stats
                    ? FiguresOf(stats, CoordLimits.MaxQuotaBytes)
                    : default;
                yield return new QuotaReport(
                    Encoding.UTF8.GetString(node.FullPath()["/zookeeper/quota".Length..]), usage.Count, usage.Bytes,
                    limits.CountHardLimit > -1 ? limits.CountHardLimit : limits.Count,
                    limits.ByteHardLimit > -1 ? limits.ByteHardLimit : limits.Bytes);
            }
        }
    }

    // A hand-made snapshot may lack this znode. A client can then create it as an ephemeral, or in a multi that fails.
    private Znode? FindQuotas()
    {
        _quotas = _core.Tree.Find("/zookeeper/quota"u8);
        _isQuotasLasting = _quotas is { Kind: ZnodeKind.Persistent } node && node.Fields.Czxid < _core.LastApplied;
        return _quotas;
    }

    /// <summary>The znode below <c>/zookeeper/quota</c> for the innermost subtree with a quota.</summary>
    private Znode? FindQuota(ReadOnlySpan<byte> path)
    {
        int slash = path.LastIndexOf((byte)'/');
        if (slash < 0)
        {
            return null;
        }

        if (_foldersAt != _core.LastApplied)
        {
            _foldersAt = _core.LastApplied;
            _folders.Clear();
        }

        Folder folder = _folders.Of(path[..slash]);
        return folder.Quotas?.FindChild(path[(slash + 1)..]) is { } own
            && own.FindChild("zookeeper_limits"u8) is not null ? own : folder.Quota;
    }

    private Folder Look(Folder above, ReadOnlySpan<byte> folder, int name)
    {
        if (folder.IsEmpty)
        {
            return new Folder(_quotas, null);
        }

        _core.Budget.Visits += above.Quotas is null ? 0 : 1;
        Znode? quotas = above.Quotas?.EnterChild(folder[name..]);
        return new Folder(quotas, quotas?.FindChild("zookeeper_limits"u8) is null ? above.Quota : quotas);
    }

    /// <summary>Refuses a write that would exceed a hard limit, if the proposing member enforces limits.</summary>
    public CoordErrorCode Check(CommandOptions options, ReadOnlySpan<byte> path, long moreBytes, int moreCount) =>
        (options & CommandOptions.EnforceQuota) != 0 && Exist ? Judge(path, moreBytes, moreCount) : CoordErrorCode.Ok;

    private CoordErrorCode Judge(ReadOnlySpan<byte> path, long moreBytes, int moreCount)
    {
        if (FindQuota(path) is not { } quota
            || quota.FindChild("zookeeper_limits"u8) is not { } limitsNode
            || quota.FindChild("zookeeper_stats"u8) is not { } statsNode)
        {
            return CoordErrorCode.Ok;
        }

        QuotaFigures limits = FiguresOf(limitsNode);
        QuotaFigures usage = FiguresOf(statsNode);
        bool fits = Fits(usage.Count, moreCount, limits.Count, limits.CountHardLimit)
            && Fits(usage.Bytes, moreBytes, limits.Bytes, limits.ByteHardLimit);
        return fits ? CoordErrorCode.Ok : CoordErrorCode.QuotaExceeded;
    }

    private bool Fits(long usage, long more, long soft, long hard)
    {
        long limit = hard > -1 ? hard : soft;
        if (more == 0 || limit <= -1 || unchecked(usage + more) <= limit)
        {
            return true;
        }

        if (hard > -1)
        {
            Refusals++;
            return false;
        }

        Warnings++;
        return true;
    }

    /// <summary>
    /// Adds a write's effect to the statistics of its quota. These change without a new version, a zxid or a watch
    /// event.
    /// </summary>
    public void Account(ReadOnlySpan<byte> path, long moreBytes, int moreCount)
    {
        if (path.StartsWith("/zookeeper/quota"u8))
        {
            // The quotas themselves have changed.
            _foldersAt = 0;
        }

        if (Exist)
        {
            Count(path, moreBytes, moreCount);
            Settle();
        }
    }

    /// <summary>
    /// Notes that one of many znodes is deleted. <see cref="EndRun"/> updates the statistics later, because most of
    /// these znodes count towards the same quota.
    /// </summary>
    /// <param name="node">The znode.</param>
    /// <param name="bytes">The length of its data.</param>
    public void Leave(Znode node, int bytes)
    {
        if (!Exist)
        {
            return;
        }

        if (node.Name.SequenceEqual("zookeeper_limits"u8))
        {
            // It may have been a quota's.
            _foldersAt = 0;
        }

        Count(_paths.Of(node), -bytes, -1);
    }

    /// <summary>Updates the statistics, once all of these znodes are deleted.</summary>
    public void EndRun()
    {
        Settle();
        _foldersAt = 0;
        _paths.Clear();
    }

    private void Count(ReadOnlySpan<byte> path, long moreBytes, int moreCount)
    {
        Znode? quota = FindQuota(path);
        if (quota != _counted)
        {
            Settle();
            _counted = quota;
        }

        _countedBytes += moreBytes;
        _countedZnodes += moreCount;
    }

    private void Settle()
    {
        if (_counted?.FindChild("zookeeper_stats"u8) is { } stats)
        {
            QuotaFigures usage = FiguresOf(stats);
            SetStatistics(stats, usage with
            {
                Count = unchecked(usage.Count + _countedZnodes),
                Bytes = unchecked(usage.Bytes + _countedBytes),
            });
        }

        _counted = null;
        _countedBytes = 0;
        _countedZnodes = 0;
    }

    /// <summary>New statistics start from the subtree's real content, whatever the client wrote.</summary>
    public void BeginStatistics(Znode created, ReadOnlySpan<byte> path)
    {
        ReadOnlySpan<byte> root = "/zookeeper/quota"u8;
        ReadOnlySpan<byte> leaf = "/zookeeper_stats"u8;
        if (path.Length > root.Length + leaf.Length && path.StartsWith(root) && path.EndsWith(leaf)
            && path[root.Length] == '/'
            && _core.Tree.Find(path[root.Length..^leaf.Length]) is { } subtree)
        {
            long bytes = subtree.BytesBelow + subtree.Data.Length;
            SetStatistics(created, new QuotaFigures(1L + subtree.Below, bytes));
        }
    }

    /// <summary>Counts all statistics again, because an import drops ephemeral znodes.</summary>
    public void Recount()
    {
        foreach (Znode node in _core.Tree.Find("/zookeeper/quota"u8)?.SelfAndBelow() ?? [])
        {
            if (node.Name.SequenceEqual("zookeeper_stats"u8))
            {
                BeginStatistics(node, node.FullPath());
            }
        }
    }

    // Clients may write anything there, and each write below the quota reads it. So it ignores long data.
    private QuotaFigures FiguresOf(Znode node) => FiguresOf(node, _core.Budget.Limits.QuotaBytes);

    private static QuotaFigures FiguresOf(Znode node, int mostBytes) =>
        QuotaFigures.Parse(node.Data.Length > mostBytes ? default : node.Data.Bytes);

    private void SetStatistics(Znode stats, QuotaFigures usage) =>
        _core.Tree.SetStatistics(stats, usage.ToBytes());

    // A folder's znode below /zookeeper/quota, and the innermost quota that its children count towards.
    [StructLayout(LayoutKind.Auto)]
    private readonly record struct Folder(Znode? Quotas, Znode? Quota);
}
