namespace Orleans.Coord.Tree;

/// <summary>
/// Which limit has refused a write, in words for the log. The client gets only a code, and several limits share one.
/// </summary>
internal static class WriteRefusals
{
    public const string Znodes = $"its write would change too many znodes ({nameof(CoordLimits.MaxWriteZnodes)})";

    public const string Bytes = $"its write would move too many bytes ({nameof(CoordLimits.MaxWriteBytes)})";

    public const string Judgements =
        $"its write needs too many comparisons with access control lists ({nameof(CoordLimits.MaxWriteJudgements)})";

    public const string AclEntries =
        $"its access control list has too many entries ({nameof(CoordLimits.MaxAclEntries)})";

    public const string LongAcl = $"its access control list is too long ({nameof(CoordLimits.MaxAclBytes)})";

    public const string AclBytes =
        $"its write names too many access control lists ({nameof(CoordLimits.MaxWriteAclBytes)})";

    public const string LongPath = $"its path is too long ({nameof(CoordLimits.MaxPathBytes)})";

    public const string DeepPath = $"its path is too deep ({nameof(CoordLimits.MaxPathNames)})";

    public const string Children = $"the parent has too many children ({nameof(CoordLimits.MaxChildren)})";

    public const string Ephemerals =
        $"its session owns too many ephemeral znodes ({nameof(CoordLimits.MaxSessionEphemerals)})";

    public const string Unanswered =
        $"it has too many numbered writes under way ({nameof(CoordLimits.MaxSessionResults)})";

    public const string SessionResults =
        $"it has not confirmed the answers to earlier numbered writes ({nameof(CoordLimits.MaxSessionResultBytes)})";

    public const string Results =
        $"it has not confirmed the answers to earlier numbered writes ({nameof(CoordLimits.MaxResultBytes)})";
}
