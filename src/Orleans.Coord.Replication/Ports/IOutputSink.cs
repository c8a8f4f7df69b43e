namespace Orleans.Coord.Replication;

/// <summary>Takes a connection's output. The replica's turns call it, so it must not wait.</summary>
internal interface IOutputSink
{
    /// <summary>The bytes that it keeps until the client confirms them.</summary>
    long UnreadBytes => 0;

    /// <summary>Takes the whole frames that a turn wrote.</summary>
    void Add(ReadOnlySpan<byte> frames);

    /// <summary>Ends the output. May be called again.</summary>
    void End();

    /// <summary>Ends it, and drops even what the client has not received.</summary>
    void Drop() => End();
}
