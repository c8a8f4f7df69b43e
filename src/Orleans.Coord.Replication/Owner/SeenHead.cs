namespace Orleans.Coord.Replication.Owner;

/// <summary>Names one state of the head record. The default stands for no record.</summary>
/// <param name="Epoch">Rises with each owner.</param>
/// <param name="Sequence">Rises with each write.</param>
internal readonly record struct HeadMark(long Epoch, long Sequence)
{
    /// <summary>Whether a store that loses nothing has had this state before the other one.</summary>
    public bool IsBefore(HeadMark other) => Epoch != other.Epoch ? Epoch < other.Epoch : Sequence < other.Sequence;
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

    /// <summary>Reads a note; null if it is something else. A later release may add words at the end.</summary>
    public static OwnerNote? Parse(string text) => text.Split(' ') is [var silo, var cluster, var level, var state, ..]
        && byte.TryParse(level, out byte number)
            ? new(silo, Uri.UnescapeDataString(cluster), number, state == Released)
            : null;

    public override string ToString() =>
        $"{Silo} {Uri.EscapeDataString(Cluster)} {Level} {(IsReleased ? Released : "owns")}";
}

/// <summary>A silo's place among the other silos of its cluster, by the time of their start.</summary>
/// <param name="Older">Those that are active or joining, and started earlier.</param>
/// <param name="Younger">Those that are active and started later, without an owner that has released the log.</param>
internal readonly record struct Seniority(int Older, int Younger);
