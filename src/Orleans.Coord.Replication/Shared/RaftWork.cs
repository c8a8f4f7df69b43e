namespace Orleans.Coord.Replication;

/// <summary>Tells the replica to ask the consensus core for work once more before the turn ends.</summary>
internal sealed class RaftWork
{
    /// <summary>Whether the consensus core was given something that may produce work.</summary>
    public bool IsPending { get; set; }
}
