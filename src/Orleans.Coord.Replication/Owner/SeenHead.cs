namespace Orleans.Coord.Replication.Owner;

/// <summary>Names one state of the head record. The default stands for no record.</summary>
/// <param name="Epoch">Rises with each owner.</param>
/// <param name="Sequence">Rises with each write, whoever the owner is.</param>
internal readonly record struct HeadMark(long Epoch, long Sequence)
{
    /// <summary>
    /// Whether this head lacks writes that the other one has. A new claim of a head that went back still lacks them.
    /// </summary>
    public bool IsBefore(HeadMark other) => Epoch < other.Epoch || Sequence < other.Sequence;
}

/// <summary>What the head record says about the ownership.</summary>
internal sealed record SeenHead(HeadMark Mark, OwnerNote Note);

/// <summary>What an owner writes about itself into the head record.</summary>
/// <param name="Silo">Its address.</param>
/// <param name="Cluster">Its cluster's id. Silos of another cluster cannot call it.</param>
/// <param name="Level">The feature level that a silo needs in order to run the log.</param>
/// <param name="IsReleased">Whether it has stopped, so that the next owner need not wait.</param>
internal sealed record OwnerNote(string Silo, string Cluster, byte Level, bool IsReleased = false)
{
    private const string Released = "released";

    /// <summary>
    /// Since when no older silo has been seen; null while there is one. An owner of 0.6.0 writes its note without this,
    /// and so begins the count anew.
    /// </summary>
    public Upgrade? Upgrade { get; init; }

    /// <summary>Reads a note; null if it is something else. A later release may add words at the end.</summary>
    public static OwnerNote? Parse(string text) =>
        text.Split(' ') is [var silo, var cluster, var level, var state, .. var rest]
        && byte.TryParse(level, out byte number)
            ? new(silo, Uri.UnescapeDataString(cluster), number, state == Released) { Upgrade = Upgrade.Parse(rest) }
            : null;

    public override string ToString() =>
        $"{Silo} {Uri.EscapeDataString(Cluster)} {Level} {(IsReleased ? Released : "owns")} {Upgrade}".TrimEnd();
}

/// <summary>What a running silo remembers of the log. The store may have forgotten it.</summary>
/// <param name="Newest">The newest head that is known to have been in the store.</param>
/// <param name="ServedEpoch">The newest epoch whose owner is known to have served; 0 for none.</param>
/// <param name="Zxid">The highest zxid that an owner is known to have reached.</param>
/// <param name="SessionMs">The longest session time-out under the owner of <paramref name="ServedEpoch"/>.</param>
internal sealed record LogMemory(HeadMark Newest, long ServedEpoch, long Zxid = 0, int SessionMs = 0)
{
    /// <summary>That of a silo which has just started.</summary>
    public static LogMemory None { get; } = new(default, 0);

    /// <summary>What two silos remember together.</summary>
    public LogMemory With(LogMemory other) => new(
        new(Math.Max(Newest.Epoch, other.Newest.Epoch), Math.Max(Newest.Sequence, other.Newest.Sequence)),
        Math.Max(ServedEpoch, other.ServedEpoch), Math.Max(Zxid, other.Zxid),
        Math.Max(ServedEpoch < other.ServedEpoch ? 0 : SessionMs,
            other.ServedEpoch < ServedEpoch ? 0 : other.SessionMs));

    /// <summary>
    /// What the claim of a store that has gone back must exceed. A silent silo may remember more than this one, and
    /// would take the new head for an old one too. The clock is ahead of whatever that silo has counted.
    /// </summary>
    public (long Epoch, long Sequence) Ceiling(long wallMs) =>
        (Math.Max(Newest.Epoch, wallMs), Math.Max(Newest.Sequence, wallMs * 1000));
}
