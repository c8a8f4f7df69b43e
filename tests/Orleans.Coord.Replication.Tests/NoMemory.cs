namespace Orleans.Coord.Replication.Tests;

/// <summary>Makes a member exchange <see cref="CommitReports"/>, and keeps none of them.</summary>
internal sealed class NoMemory : IPeerMemory
{
    public void Committed(ReplicaId member, long index)
    {
    }
}
