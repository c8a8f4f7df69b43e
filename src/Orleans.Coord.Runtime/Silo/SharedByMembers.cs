using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Sockets;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// What the members of namespaces on one silo use together, so that an idle one costs no thread and little memory. The
/// root group has its own threads, because all else depends on it.
/// </summary>
/// <param name="Clock">Wakes them.</param>
/// <param name="Sockets">Polls their clients' sockets.</param>
/// <param name="Budgets">The silo's budgets, from which they borrow.</param>
internal sealed record SharedByMembers(ClockThread Clock, SocketPoller Sockets, ClientBudgets Budgets);
