using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Grains.Grid;

/// <summary>What the grid's grains need from their silo. A silo that carries no namespaces has none.</summary>
internal interface IGridSilo
{
    /// <summary>The member with this key, if it runs here.</summary>
    LocalReplica? FindMember(long key);

    /// <summary>The silo's newest report for the planner.</summary>
    byte[] Report();

    /// <summary>Whether this silo could listen on the port of a new namespace.</summary>
    bool IsPortFree(int port);

    /// <summary>Hands a namespace's leadership to another member, if the one on this silo leads.</summary>
    void HandOver(long space, int member);

    /// <summary>Whether this silo's catalog has a namespace.</summary>
    bool Knows(string name);

    /// <summary>A namespace in the newest catalog that this silo follows, or null.</summary>
    Space? Find(string name);

    /// <summary>The member of a namespace that has caught up on this silo, or null.</summary>
    LocalReplica? FindServing(string name);

    /// <summary>Opens a connection to a member of a namespace on any silo; null if none serves. Never fails.</summary>
    Task<SessionLink?> CarryAsync(string name);

    /// <summary>Lets the member here serve a client of another silo. Returns false if none serves here.</summary>
    bool TryServe(long space, CarriedClient client);
}
