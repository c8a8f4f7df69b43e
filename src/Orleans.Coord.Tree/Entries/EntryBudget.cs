namespace Orleans.Coord.Tree;

/// <summary>
/// What one entry may do, and what the state may hold. These limits are part of the replicated rules: they are the same
/// on every member, and a change of them needs a new feature level.
/// </summary>
public sealed record EntryLimits
{
    /// <summary>The limits from <see cref="FeatureLevels.ShortQuotas"/> on.</summary>
    public static EntryLimits Newest { get; } = new();

    /// <summary>The limits from <see cref="FeatureLevels.Brief"/> on, until the next ones.</summary>
    public static EntryLimits Brief { get; } = Newest with { QuotaBytes = 1024 };

    /// <summary>The limits from <see cref="FeatureLevels.Bounded"/> on, until the next ones.</summary>
    public static EntryLimits Bounded { get; } = Brief with { Znodes = 50_000, EndZnodes = 50_000 };

    /// <summary>
    /// The limits before those levels, so that the entries of old logs keep their effect. Only entries that no array
    /// could hold are refused, because they could never be applied.
    /// </summary>
    public static EntryLimits Unbounded { get; } = new()
    {
        PathBytes = int.MaxValue,
        PathNames = int.MaxValue,
        AclEntries = int.MaxValue,
        AclBytes = Array.MaxLength,
        Znodes = int.MaxValue,
        EndZnodes = int.MaxValue,
        Bytes = long.MaxValue,
        Judgements = long.MaxValue,
        Children = int.MaxValue,
        SessionEphemerals = int.MaxValue,
        QuotaBytes = int.MaxValue,
        ResultBytes = long.MaxValue,
        TimeLagMs = long.MaxValue,
    };

    /// <summary>The limits at a level.</summary>
    public static EntryLimits Of(byte level) => level switch
    {
        >= FeatureLevels.ShortQuotas => Newest,
        >= FeatureLevels.Brief => Brief,
        >= FeatureLevels.Bounded => Bounded,
        _ => Unbounded,
    };

    /// <inheritdoc cref="CoordLimits.MaxPathBytes"/>
    public int PathBytes { get; init; } = CoordLimits.MaxPathBytes;

    /// <inheritdoc cref="CoordLimits.MaxPathNames"/>
    public int PathNames { get; init; } = CoordLimits.MaxPathNames;

    /// <inheritdoc cref="CoordLimits.MaxAclEntries"/>
    public int AclEntries { get; init; } = CoordLimits.MaxAclEntries;

    /// <inheritdoc cref="CoordLimits.MaxAclBytes"/>
    public int AclBytes { get; init; } = CoordLimits.MaxAclBytes;

    /// <inheritdoc cref="CoordLimits.MaxWriteZnodes"/>
    public int Znodes { get; init; } = CoordLimits.MaxWriteZnodes;

    /// <inheritdoc cref="CoordLimits.MaxEndZnodes"/>
    public int EndZnodes { get; init; } = CoordLimits.MaxEndZnodes;

    /// <inheritdoc cref="CoordLimits.MaxWriteBytes"/>
    public long Bytes { get; init; } = CoordLimits.MaxWriteBytes;

    /// <inheritdoc cref="CoordLimits.MaxWriteJudgements"/>
    public long Judgements { get; init; } = CoordLimits.MaxWriteJudgements;

    /// <inheritdoc cref="CoordLimits.MaxWriteAclBytes"/>
    public int WriteAclBytes { get; init; } = CoordLimits.MaxWriteAclBytes;

    /// <inheritdoc cref="CoordLimits.MaxChildren"/>
    public int Children { get; init; } = CoordLimits.MaxChildren;

    /// <inheritdoc cref="CoordLimits.MaxSessionEphemerals"/>
    public int SessionEphemerals { get; init; } = CoordLimits.MaxSessionEphemerals;

    /// <inheritdoc cref="CoordLimits.MaxQuotaBytes"/>
    public int QuotaBytes { get; init; } = CoordLimits.MaxQuotaBytes;

    /// <inheritdoc cref="CoordLimits.MaxResultBytes"/>
    public long ResultBytes { get; init; } = CoordLimits.MaxResultBytes;

    /// <inheritdoc cref="CoordLimits.MaxTimeLagMs"/>
    public long TimeLagMs { get; init; } = CoordLimits.MaxTimeLagMs;
}

/// <summary>
/// What is left for the entry being applied. Each operation asks before it changes anything, and is refused if it asks
/// for more than is left. The counts do not depend on the order of children, which differs between replicas.
/// </summary>
internal sealed class EntryBudget
{
    // As CoordLimits.MaxWriteZnodes says.
    private const int NamesPerZnode = 16;
    private const int PathBytesPerZnode = 512;

    private long _znodes;
    private long _bytes;
    private long _judgements;
    private long _mostAclBytes;
    private bool _weighs;

    /// <summary>The limits in force.</summary>
    public EntryLimits Limits { get; private set; } = EntryLimits.Unbounded;

    /// <summary>Bugs to plant; for tests only.</summary>
    public TreeFaults Faults { get; set; }

    /// <summary>Znodes that the entry may still change. Those with long paths count as several.</summary>
    public long ZnodesLeft => Limits.Znodes - _znodes;

    /// <summary>Bytes that it may still move.</summary>
    public long BytesLeft => Limits.Bytes - _bytes;

    /// <summary>Znodes that it has changed.</summary>
    public long Znodes => _znodes;

    /// <summary>Bytes that it has moved.</summary>
    public long Bytes => _bytes;

    /// <summary>Comparisons that it has made.</summary>
    public long Judgements => _judgements;

    /// <summary>Bytes of the access control lists that it has named.</summary>
    public long AclBytes { get; private set; }

    /// <summary>Znodes and watches that it has looked at, and left as they were.</summary>
    public long Visits { get; set; }

    /// <summary>See <see cref="ApplyResult.Refusal"/>.</summary>
    public string? Refusal { get; set; }

    private bool IsIgnored => Plants.Built && (Faults & TreeFaults.IgnoreBudget) != 0;

    /// <summary>A new entry begins.</summary>
    /// <param name="limits">Those of a test; null for the level's own.</param>
    /// <param name="level">What the group has agreed to do.</param>
    public void Begin(EntryLimits? limits, byte level)
    {
        Limits = level < FeatureLevels.Bounded ? EntryLimits.Unbounded : limits ?? EntryLimits.Of(level);
        _weighs = level >= FeatureLevels.Weighed;
        _mostAclBytes = level >= FeatureLevels.Lists ? Limits.WriteAclBytes : long.MaxValue;
        AclBytes = 0;
        _znodes = 0;
        _bytes = 0;
        _judgements = 0;
        Visits = 0;
        Refusal = null;
    }

    /// <summary>
    /// How many znodes this one counts as. A change of a deep znode takes longer, because it is also noted in every
    /// folder above it, and its path is copied and hashed.
    /// </summary>
    public int WeightOf(ReadOnlySpan<byte> path) =>
        IsLight(path.Length) ? 1 : Weigh(path.Length, path.Count((byte)'/'));

    /// <inheritdoc cref="WeightOf(ReadOnlySpan{byte})"/>
    public int WeightOf(Znode node) => IsLight(node.PathLength) ? 1 : Weigh(node.PathLength, node.Depth);

    /// <inheritdoc cref="WeightOf(ReadOnlySpan{byte})"/>
    public int WeightOf(int pathLength, int names) => IsLight(pathLength) ? 1 : Weigh(pathLength, names);

    /// <summary>The same at the newest feature level.</summary>
    /// <remarks>Znodes from before the limits may have longer paths, and must be small enough to be deleted.</remarks>
    public static int Weigh(int pathLength, int names) =>
        1 + (Math.Min(names, CoordLimits.MaxPathNames) / NamesPerZnode)
        + (Math.Min(pathLength, CoordLimits.MaxPathBytes) / PathBytesPerZnode);

    // Each name has a slash and at least a letter.
    private bool IsLight(int pathLength) => !_weighs || pathLength < 2 * NamesPerZnode;

    /// <summary>Whether changing some znodes needs more than is left. Notes which limit refuses it.</summary>
    public bool IsTooMuch(long znodes, long bytes)
    {
        if (znodes <= ZnodesLeft && bytes <= BytesLeft)
        {
            return false;
        }

        Refusal = znodes > ZnodesLeft ? WriteRefusals.Znodes : WriteRefusals.Bytes;
        return true;
    }

    /// <summary>
    /// Takes the cost of changing some znodes. Returns false, and takes nothing, if there is not enough left.
    /// </summary>
    public bool TryChange(long znodes, long bytes)
    {
        if (IsTooMuch(znodes, bytes) && !IsIgnored)
        {
            return false;
        }

        _znodes += znodes;
        _bytes += bytes;
        return true;
    }

    /// <summary>
    /// Takes the cost of judging a list. Returns false, and takes nothing, if there is not enough left.
    /// </summary>
    public bool TryJudge(long comparisons)
    {
        if (comparisons > Limits.Judgements - _judgements && !IsIgnored)
        {
            Refusal = WriteRefusals.Judgements;
            return false;
        }

        _judgements += comparisons;
        return true;
    }

    /// <summary>
    /// Takes the cost of a list that the entry names. Returns false, and takes nothing, if there is not enough left.
    /// </summary>
    public bool TryNameList(long bytes)
    {
        if (bytes > _mostAclBytes - AclBytes && !IsIgnored)
        {
            Refusal = WriteRefusals.AclBytes;
            return false;
        }

        AclBytes += bytes;
        return true;
    }
}
