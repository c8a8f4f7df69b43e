namespace Orleans.Coord.Replication.Grid;

/// <summary>What an operator asks of the planner.</summary>
/// <param name="Action">The kind of change.</param>
/// <param name="Name">The namespace or the pool.</param>
/// <param name="Members">For a new namespace, the number of its voters.</param>
/// <param name="Port">The namespace's port; null for a free one, <see cref="Space.NoPort"/> for none.</param>
/// <param name="MemoryBytes">For a new namespace, the memory of each member.</param>
/// <param name="Stripes">For a new pool, the number of its namespaces.</param>
/// <param name="Silo">The silo to drain, or the one that a member moves from.</param>
/// <param name="To">The silo that a member moves to; null for the best one.</param>
/// <param name="Rate">The most requests that each member serves in a second; 0 for no limit.</param>
/// <param name="Seed">For a restore, the founder's data.</param>
/// <param name="IsConfirmed">
/// Whether the operator accepts a risk: a deleted namespace's port, or a drained silo whose members cannot move.
/// </param>
internal sealed record GridRequest(
    GridAction Action, string Name = "", int Members = 3, int? Port = null,
    long MemoryBytes = GridRequest.DefaultMemoryBytes, int? Stripes = null, int Silo = 0, int? To = null,
    int Rate = 0, Seed? Seed = null, bool IsConfirmed = false)
{
    /// <summary>The usual memory of a member.</summary>
    public const long DefaultMemoryBytes = 384L << 20;
}

/// <summary>The kinds of <see cref="GridRequest"/>.</summary>
internal enum GridAction
{
    /// <summary>Makes a namespace or a pool.</summary>
    Create = 1,

    /// <summary>Deletes one, with its data.</summary>
    Delete,

    /// <summary>Moves one member to another silo.</summary>
    Move,

    /// <summary>Moves all members off a silo, and places none there.</summary>
    Drain,

    /// <summary>Lets a drained silo have members again.</summary>
    Undrain,

    /// <summary>Moves members until all silos have about as many.</summary>
    Rebalance,

    /// <summary>Changes the rate of requests of a namespace, or of each stripe of a pool.</summary>
    Rate,

    /// <summary>Makes a namespace from a <see cref="Seed"/>, or replaces one that has lost its majority.</summary>
    Restore,

    /// <summary>Gives a port to a namespace that has none, or one to each stripe of a pool.</summary>
    Port,
}

/// <summary>The planner's answer to a request.</summary>
/// <param name="Request">
/// The zxid that created the request. An operator may give up, and the next one's znode has the same path and version.
/// </param>
/// <param name="Refusal">Why nothing was changed; null if the catalog has the change.</param>
/// <param name="Cause">The kind of refusal, for programs.</param>
internal sealed record GridAnswer(long Request, string? Refusal = null, RefusalCause? Cause = null);

/// <summary>The kinds of refusal. The SDK knows them by these names.</summary>
internal enum RefusalCause
{
    /// <summary>Asking again does not help.</summary>
    Invalid,

    /// <summary>The caller may not change namespaces.</summary>
    NoRight,

    /// <summary>The request might be granted if more silos had reported.</summary>
    SilosAbsent,

    /// <summary>The name has a <see cref="Tombstone"/>.</summary>
    NameHeld,
}

/// <summary>A request cannot be granted. The message tells the operator why.</summary>
internal sealed class GridRefusedException(string message) : Exception(message)
{
    /// <summary>The kind of refusal.</summary>
    public RefusalCause Cause { get; init; }
}
