using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>Buffers that the parts reuse, so that a request allocates none.</summary>
internal sealed class WriteBuffers
{
    /// <summary>A part writes a command here just before it proposes it.</summary>
    public JuteWriter Command { get; } = new();

    /// <summary>A part writes the body of a request or an answer here.</summary>
    public JuteWriter Body { get; } = new();
}
