using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>Consecutive events of <see cref="ApplyResult.Shared"/> that one session must hear of.</summary>
/// <param name="SessionId">The session.</param>
/// <param name="Position">How many of <see cref="ApplyResult.Events"/> come before them.</param>
/// <param name="First">The index of the first one.</param>
/// <param name="End">The index after the last one.</param>
/// <param name="Cost">Sending them takes as long as this many single events.</param>
[StructLayout(LayoutKind.Auto)]
public readonly record struct EventRange(long SessionId, int Position, int First, int End, int Cost);
