namespace Orleans.Coord.Replication;

/// <summary>
/// Output that a replica's turn has collected. The host sends it when the turn is over: first it calls
/// <see cref="EndTurn"/> as the turn's last step, then <see cref="Flush"/> outside the turn.
/// </summary>
public interface ITurnOutput
{
    /// <summary>Whether the turn has written nothing but watch events. Ask before <see cref="EndTurn"/>.</summary>
    bool HasOnlyEvents => false;

    /// <summary>
    /// Takes over what the turn wrote, so that the next turn may write at once. It is part of the turn and costs
    /// little.
    /// </summary>
    void EndTurn();

    /// <summary>
    /// Sends everything that was taken over, usually in one socket write. Called outside the turn, from any thread,
    /// even while a later turn runs or flushes the same output. The bytes still leave in the order of the turns.
    /// </summary>
    void Flush();
}
