using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Applies entries to a state that serves nobody, with the same effect as in a replica.</summary>
public static class EntryReplay
{
    /// <summary>Applies the next entry.</summary>
    /// <param name="machine">The state before it.</param>
    /// <param name="entry">The entry.</param>
    /// <param name="result">Receives the outcome, if the entry has a command.</param>
    /// <returns>The state after it. This is another object after a restore.</returns>
    public static CoordStateMachine Apply(CoordStateMachine machine, in Entry entry, ApplyResult result)
    {
        ArgumentNullException.ThrowIfNull(machine);
        if (entry.Kind == EntryKind.Command)
        {
            machine.Apply(entry.Index.Value, entry.Payload.Span, result);
        }
        else
        {
            machine.Advance(entry.Index.Value);
        }

        if (entry.Kind == EntryKind.NoOp || !machine.Joined.IsEmpty)
        {
            machine.ForgetParts();
        }

        return machine.Successor ?? machine;
    }
}
