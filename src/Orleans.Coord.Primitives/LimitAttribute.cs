using System.ComponentModel;

namespace Orleans.Coord;

/// <summary>
/// Marks a limit: a constant of <see cref="CoordLimits"/>, or a setting where an operator must choose.
/// docs/reference/limits.md is made from these marks. The summary of the marked member is the description.
/// </summary>
/// <param name="topic">The part of the page.</param>
/// <param name="unit">The unit, <c>bytes</c> or <c>ms</c>; empty if the summary says it.</param>
/// <param name="beyond">What happens beyond the limit, as a sentence without its period.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[AttributeUsage(AttributeTargets.Field | AttributeTargets.Property)]
public sealed class LimitAttribute(LimitTopic topic, string unit, string beyond) : Attribute
{
    /// <summary>The part of the page.</summary>
    public LimitTopic Topic { get; } = topic;

    /// <summary>What is counted; may be empty.</summary>
    public string Unit { get; } = unit;

    /// <summary>What happens beyond the limit.</summary>
    public string Beyond { get; } = beyond;
}

/// <summary>The parts of docs/reference/limits.md, in order.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LimitTopic
{
    /// <summary>What a client may send in one request, and what one reply may hold.</summary>
    Requests,

    /// <summary>What one write may do to the tree. The same on every member, by the feature level.</summary>
    Writes,

    /// <summary>What the tree and the sessions may hold. The same on every member, by the feature level.</summary>
    State,

    /// <summary>Clients: connections, sessions, watches, unsent output.</summary>
    Clients,

    /// <summary>Members: links, messages, and what waits to be sent.</summary>
    Members,

    /// <summary>Disk space, and memory for the tree.</summary>
    Disk,
}
