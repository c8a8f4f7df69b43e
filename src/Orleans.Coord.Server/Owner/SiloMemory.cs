using Orleans.Coord.Client;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// What a process knows of a log in a store. It outlives a silo that Orleans drops, as the process's holders do.
/// Otherwise the next silo would not notice that the store has lost their grants.
/// </summary>
internal sealed class SiloMemory
{
    private volatile LogMemory _log = LogMemory.None;

    /// <summary>The newest head that it has seen or heard of, and the last owner that has served.</summary>
    public LogMemory Log
    {
        get => _log;
        set => _log = value;
    }

    /// <summary>The log's time.</summary>
    public SharedOwnerClock Clock { get; } = new();

    /// <summary>The application's newest session; null for none.</summary>
    public Session? Session { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The last head that this process wrote as the owner, and when, if it was the only silo, and only its own
    /// <see cref="Session"/> held anything. Otherwise null.
    /// </summary>
    public (HeadMark Head, long AtMs)? AloneAt { get; set; }
}
