namespace Orleans.Coord.Jute;

/// <summary>What client and server agree on for <see cref="OpCode.DisconnectGrace"/>.</summary>
internal static class DisconnectGraceWire
{
    /// <summary>
    /// The shortest grace, in milliseconds. A client must know of its loss before the grace is over, and keeps only a
    /// quarter of it for late timers and for the time that a reset takes to reach it.
    /// </summary>
    public const int MinMs = 200;

    /// <summary>
    /// The xid of a reply without a request. It says that the end of this connection will not shorten the session.
    /// </summary>
    public const int WithdrawnXid = -10;
}
