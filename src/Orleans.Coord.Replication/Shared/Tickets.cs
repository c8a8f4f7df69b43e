namespace Orleans.Coord.Replication;

/// <summary>Numbers that match an answer to its question.</summary>
internal sealed class Tickets(ulong first)
{
    private ulong _last = first;

    /// <summary>A number that no question has had since this replica was opened.</summary>
    public ulong Next() => ++_last;
}
