using Orleans.Coord.Jute;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>Takes a connection's output. The replica's turns call it, so it must be quick and must not wait.</summary>
internal interface IOutputSink
{
    /// <summary>The most bytes that a turn copies. All clients would wait for a longer copy.</summary>
    const int MostCopiedInTurn = 9 << 20;

    /// <summary>
    /// Whether so much is unread that no more requests may be served now. If it is true, the connection is told when
    /// that ends.
    /// </summary>
    bool IsFull => false;

    /// <summary>
    /// Takes the whole frames that a turn wrote. Returns false if too much is unread and the connection must end.
    /// </summary>
    bool TryAdd(ReadOnlySpan<byte> frames);

    /// <summary>Does the same with the turn's writer, and may take its buffer away.</summary>
    bool TryTake(JuteWriter turn) => TryAdd(turn.Written);

    /// <summary>Ends the output. May be called again.</summary>
    void End();
}
